/** Recognises the parts of a stack trace, as Node.js, Python, Java, .NET, Ruby, PHP, Go and Rust print them. */

const framePattern = new RegExp(
  [
    /^\s+at .{0,300}(?:\(|:\d)/, // Node.js, Java and .NET
    /^[\s|>]+File "/, // Python, also in an exception group and from loguru
    /^\s*(?:from )?\S{1,300}(?: \([\w.]+\) \S{1,300})?:\d+:in [`'][^']*'$/, // Ruby, and Rails with a gem's version
    /^#\d+ (?:\S{1,300}\(\d+\): |\{main\}|\[internal)/, // PHP
    /^\t\S{1,300}\.go:\d/, // Go
  ]
    .map(({ source }) => source)
    .join('|'),
);

/** Rails puts the request's tags before each line of a message (ActiveSupport::TaggedLogging), and so do process managers. */
const tagsPattern = /^(?:\[[^\]]{1,60}\](?: |$)){1,4}/;

export const withoutTags = (line: string): string => (line.startsWith('[') ? line.replace(tagsPattern, '') : line);

export const isStackFrame = (line: string): boolean => framePattern.test(withoutTags(line));

/** Node.js begins an uncaught error with the place where it was thrown, and that line of the source. */
export const isThrowLocation = (line: string): boolean =>
  /^(?:\/|file:\/\/|node:|\[(?:eval|stdin)\])\S*:\d+$/.test(line);

export const isTracebackStart = (line: string): boolean => line.startsWith('Traceback (');

/** Python prints this between two chained tracebacks. */
export const isTracebackLink = (line: string): boolean =>
  line.startsWith('During handling of the above') || line.startsWith('The above exception was');

/** The forms of the line that names an exception. */
const exceptionPatterns = [
  // Node.js, Python, Java and .NET: `TypeError: x is null`, possibly after a prefix
  /^(?:Caused by: | ?---> |Unhandled exception\. |Exception in thread "[^"]*" |Uncaught )?[\w.$:\\]{0,200}(?:[Ee]rror|Exception)\b[^:]{0,40}: \S/,
  /^(?:[a-z]\w{0,60}\.){1,12}[A-Z]\w{0,80}(?:Error|Exception)$/, // Java, without a message
  /^[A-Z][\w:]{0,200}Error \(|^(?!Traceback)[A-Z][\w:]{0,200} \(.*\):$/, // Rails: `PG::Error (…):`
  /^(?:PHP )?Fatal error: /, // PHP
  /^panic: /, // Go
  /panicked at /, // Rust
  /^\S{1,300}:\d+:in .*\([A-Z][\w:]*\)$/, // Ruby: `app.rb:3:in 'run': failed (RuntimeError)`
];

export const namesException = (line: string): boolean =>
  exceptionPatterns.some((pattern) => pattern.test(line)) && !isStackFrame(line);

/** In Python, the first unindented line after the frames names the exception, whatever its class. */
export const mayEndTraceback = (line: string): boolean => /^[A-Za-z_][\w.]*(?::|$)/.test(line);

export function listExceptions(lines: readonly string[]): readonly string[] {
  let isInTraceback = false;
  return lines.filter((line) => {
    const endsTraceback = isInTraceback && mayEndTraceback(line);
    isInTraceback = isTracebackStart(line) || (isInTraceback && !endsTraceback);
    return endsTraceback || namesException(line);
  });
}

/** Where runtimes and package managers keep their code, and the packages of common Java and .NET frameworks. */
const libraryPattern = new RegExp(
  [
    /node_modules|[( ]node:|\((?:<anonymous>|native|index \d+)\)|<frozen |<internal:|\{main\}|\[internal/,
    /(?:site|dist)-packages|\/lib\/(?:python|ruby)|\/(?:vendor|gems|rustc|\.cargo|pkg\/mod)\/|^\s*\S+ \([\d.]+\) /,
    /\/usr\/(?:local\/)?(?:lib|share|go)\b|\/src\/(?:runtime|net|internal|database|reflect|sync|log)\//,
    /\bat (?:javax?|jakarta|jdk|sun|kotlinx?|scala|reactor|System|Microsoft|Npgsql)\./,
    /\bat (?:org\.(?:springframework|apache|hibernate|postgresql|eclipse)|com\.(?:sun|zaxxer|fasterxml)|io\.(?:netty|vertx))\./,
  ]
    .map(({ source }) => source)
    .join('|'),
);

/** `own` is a frame of the project's code, and `library` one of its dependencies or its runtime. */
export type TraceLineKind = 'exception' | 'own' | 'library' | 'text';

export function classifyTraceLines(lines: readonly string[]): readonly TraceLineKind[] {
  const exceptions = new Set(listExceptions(lines));
  const classify = (line = ''): TraceLineKind => {
    if (exceptions.has(line) || /^\s+\[cause\]: /.test(line)) return 'exception';
    if (!isStackFrame(line)) return 'text';
    return libraryPattern.test(line) ? 'library' : 'own';
  };
  return lines.map((line, index) => {
    const kind = classify(line);
    if (kind !== 'text') return kind;
    // Python prints a frame's source below it, and Go the function above it.
    if (/^\s/.test(line) && lines[index - 1]?.includes(' File "')) return classify(lines[index - 1]);
    return lines[index + 1]?.includes('.go:') ? classify(lines[index + 1]) : kind;
  });
}
