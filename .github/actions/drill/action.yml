name: paws-top drill
description: Run a failure drill or the whole suite against a stack, and add the result to the job summary.

inputs:
  drill:
    description: The drill's name, from `paws-top drill --list`. Without it and without `file`, the suite runs.
    default: ""
  file:
    description: A drill file to run.
    default: ""
  project:
    description: The stack's Compose project.
    default: ""
  trust:
    description: A project file, such as `.paws-top.yaml`, that may run its commands and contact addresses outside the project.
    default: ""
  stack-flags:
    description: Other flags that select the stack, such as `--config members.yaml`.
    default: ""
  drill-flags:
    description: More flags for `paws-top drill`, such as `--max-downtime 30s`.
    default: ""
  up:
    description: A profile of the included stack to start first, such as `full`.
    default: ""
  wait:
    description: How many seconds to wait for the stack to be ok. With 0, only the drill's own preconditions apply.
    default: "180"

outputs:
  verdict:
    description: passed, failed, not-run, inconclusive or error.
    value: ${{ steps.drill.outputs.verdict }}
  reports:
    description: The folder with drill.xml (JUnit) and drill.html.
    value: ${{ steps.drill.outputs.reports }}

# Inputs are passed only through `env`, so that no shell interprets them.
runs:
  using: composite
  steps:
    - name: Install paws-top
      id: install
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/install.sh"

    - name: Run the drills
      id: drill
      shell: bash
      env:
        INPUT_DRILL: ${{ inputs.drill }}
        INPUT_FILE: ${{ inputs.file }}
        INPUT_PROJECT: ${{ inputs.project }}
        INPUT_TRUST: ${{ inputs.trust }}
        INPUT_STACK_FLAGS: ${{ inputs.stack-flags }}
        INPUT_DRILL_FLAGS: ${{ inputs.drill-flags }}
        INPUT_UP: ${{ inputs.up }}
        INPUT_WAIT: ${{ inputs.wait }}
      # With exec, the signal that cancels the job reaches the script.
      run: exec node "$GITHUB_ACTION_PATH/run.mjs"

    # At the end of a job, the runner kills every process, including the watchdog that would undo the fault.
    - name: Undo the fault of a cancelled drill
      if: cancelled() && steps.install.outcome == 'success'
      shell: bash
      env:
        INPUT_PROJECT: ${{ inputs.project }}
      run: paws-top heal ${INPUT_PROJECT:+"--project=$INPUT_PROJECT"}
