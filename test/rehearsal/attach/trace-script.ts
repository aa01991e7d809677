/**
 * A script for the project shop on another machine. It fails unless `command` shows up in the trace of `service`, and still works after the
 * trace was interrupted, and after it was killed.
 */
export const formatTraceScript = (service: string, command: string, statement: string): string => `
await() { until grep -q "$1" ~/trace; do kill -0 $! && [ $SECONDS -lt 120 ] || { cat ~/trace >&2; exit 1; }; sleep 0.2; done; }
for signal in TERM KILL; do
  : >~/trace
  paws-top trace ${service} --yes >~/trace 2>&1 &
  await tracing
  ${command}
  await '${statement}'
  kill -$signal $!
  wait $! || true
  [ $signal = KILL ] || await detached
  SECONDS=0
  until ${command}; do [ $SECONDS -lt 5 ]; done
done
paws-top heal --project shop`;
