import { expect, onTestFinished } from 'vitest';
import { createProject, type OwnProject } from './own-project.ts';

export function projectOf(...args: Parameters<typeof createProject>): OwnProject {
  const project = createProject(...args);
  onTestFinished(project.remove, 60_000);
  return project;
}

/** Runs a command, checks its exit code and all that it did to the containers, and returns its output on one line. */
export async function expectChange(
  project: OwnProject,
  line: string,
  expected: Record<string, string>,
  code = 0,
): Promise<string> {
  const { result, events } = await project.watch(() => project.paws(line));
  expect({ line, code: result.code, events }, result.stderr).toEqual({ line, code, events: expected });
  return `${result.stdout}${result.stderr}`.replaceAll(/\s+/g, ' ');
}
