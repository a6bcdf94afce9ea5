// Reduces a tool's output to what must be equal on both clusters.
import type { ToolResult } from './kafka-host.ts'

/** Values that differ between any two clusters. */
const VARIABLE: readonly (readonly [RegExp, string])[] = [
  [/127\.0\.0\.1:\d+/g, 'ADDRESS'],
  [/workload-\S+/g, 'MEMBER'],
  // Each broker lists its own chain of defaults.
  [/, (DEFAULT_CONFIG|STATIC_BROKER_CONFIG):[^}]*/g, ''],
  [/(?<![\w.-])(?=[\w-]*[A-Z])[\w-]{21}[AQgw](?![\w.-])/g, 'ID'],
  [/\b\d{13}\b/g, 'TIMESTAMP'],
  [/[ \t]+/g, ' ']
]

/**
 * The exit code and the sorted lines. Error messages are each broker's own, so of a line with an exception only the
 * class counts. `ignore` removes more.
 */
export function comparable({ code, output }: ToolResult, directory: string, ignore?: RegExp): string[] {
  let text = output.replaceAll(directory, 'DIRECTORY')
  if (ignore !== undefined) text = text.replace(ignore, '')
  for (const [pattern, name] of VARIABLE) text = text.replace(pattern, name)
  const lines = text.split('\n').flatMap(line => {
    const trimmed = line.trim()
    if (trimmed === '' || /^(at |\.\.\. \d+ more)/.test(trimmed)) return []
    if (trimmed.startsWith('Error while executing topic command')) return ['Error while executing topic command']
    return [/org\.apache\.kafka\.common\.errors\.(\w+)/.exec(trimmed)?.[1] ?? trimmed]
  })
  return [`exit code ${code}`, ...lines.sort()]
}

/** The lines that only one side has, marked with its name. */
export function difference(kafka: readonly string[], streambus: readonly string[]): string[] {
  return [...surplus(kafka, streambus, 'Kafka    '), ...surplus(streambus, kafka, 'StreamBus')]
}

function surplus(lines: readonly string[], others: readonly string[], name: string): string[] {
  const unmatched = [...others]
  return lines.flatMap(line => {
    const index = unmatched.indexOf(line)
    if (index < 0) return [`${name} ${line}`]
    unmatched.splice(index, 1)
    return []
  })
}
