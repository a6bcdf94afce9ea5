// Prints the findings of `doctor` as text or JSON.
import { styleText } from 'node:util'
import { printable } from '../output/format.ts'
import { printJson } from '../output/table.ts'
import { wrapText } from '../output/wrap.ts'
import type { Sink } from '../sink.ts'
import { tally } from './examine.ts'
import type { Finding, State } from './finding.ts'

const COLORS: Record<State, Parameters<typeof styleText>[0]> = {
  ok: 'green',
  warning: 'yellow',
  failed: 'red',
  skipped: 'dim'
}

/** Minimum width of the text column. */
const MIN = 30

/** One line per finding (state, check, observation, remedy), then the totals. */
export function printReport(sink: Sink, findings: readonly Finding[]): void {
  const width = Math.max(...findings.map(({ check }) => check.length))
  for (const { check, state, found, wayOut } of findings) {
    const text = state === 'ok' || state === 'skipped' ? state : state.toUpperCase()
    const shown = text.padEnd('SKIPPED'.length)
    const colored = sink.isTty ? styleText(COLORS[state], shown, { stream: sink.stream }) : shown
    const line = wayOut === '' ? found : `${found}. ${capitalized(wayOut)}`
    const indent = shown.length + width + 4
    const [first = '', ...more] = wrapText(printable(line), Math.max(MIN, sink.size.columns - indent))
    sink.line(`${colored}  ${check.padEnd(width)}  ${first}`)
    for (const each of more) sink.line(`${' '.repeat(indent)}${each}`)
  }
  const { failed, warning, ok, skipped } = tally(findings)
  sink.line(`${failed} failed, ${warning} ${warning === 1 ? 'warning' : 'warnings'}, ${ok} ok, ${skipped} skipped`)
}

export function printJsonReport(sink: Sink, findings: readonly Finding[]): void {
  const { failed, warning } = tally(findings)
  const status = failed > 0 ? 'failed' : warning > 0 ? 'warning' : 'ok'
  printJson(sink, { status, counts: tally(findings), checks: findings })
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}
