// `streambus doctor`: examines running brokers and reports problems with advice.
import { readFile } from 'node:fs/promises'
import { styleText } from 'node:util'
import {
  type AdminOptions,
  attempt,
  type CheckResult,
  type DoctorFacts,
  type FileFacts,
  gatherAdmin,
  gatherKafka,
  type KafkaOptions,
  runChecks,
  type State,
  tally
} from '@streambus/admin/doctor'
import { counted, printable } from '@streambus/base/format'
import { type Config, startConfig } from '@streambus/broker/config'
import { type AdminOption, findAdminPort } from '../admin-port.ts'
import { bootstrapAddresses } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import { wrapText } from '../output/wrap.ts'
import type { Sink } from '../sink.ts'
import { UsageError } from '../usage-error.ts'

export interface DoctorOptions extends AdminOption {
  readonly all?: boolean
  readonly config?: string
  readonly interval: number
}

/** Timeout per check, even if --timeout is longer. */
const CHECK_TIMEOUT_MS = 5_000

/** Exit code 1 if a check failed; warnings do not affect it. */
export async function doctor(call: Call<DoctorOptions>): Promise<number> {
  const { io, options } = call
  // Read the file before connecting, so that invalid arguments fail fast.
  const file = options.config === undefined ? null : await readConfigFile(options.config)
  const bootstrap = bootstrapAddresses(options.bootstrap)
  const { address, missing, remedy } = await findAdminPort(call)
  const probeResults = await gather({
    bootstrap,
    admin: address,
    file,
    clock: io.clock,
    limitMs: Math.min(options.timeout, CHECK_TIMEOUT_MS),
    security: options.security ?? null,
    intervalMs: options.interval
  })
  const findings = runChecks({ ...probeResults, adminMissing: missing, adminRemedy: remedy })
  if (options.json) printJsonReport(io.stdout, findings)
  else printReport(io.stdout, findings, options.all)
  return tally(findings).failed > 0 ? ExitCode.failure : ExitCode.ok
}

async function readConfigFile(path: string): Promise<{ readonly path: string; readonly bytes: Buffer }> {
  try {
    return { path, bytes: await readFile(path) }
  } catch (error) {
    throw new UsageError(`--config: ${path} cannot be read: ${(error as Error).message}`)
  }
}

const COLORS: Record<State, Parameters<typeof styleText>[0]> = {
  ok: 'green',
  warning: 'yellow',
  failed: 'red',
  skipped: 'dim'
}

/** Minimum width of the text column. */
const TEXT_WIDTH_MIN = 30
const CONSEQUENCES_MAX = 10

const STATE_ORDER: readonly State[] = ['failed', 'warning', 'skipped', 'ok']

/** Prints each problem once, and then the totals. A terminal omits the passed checks, unless `showsAll` is set. */
export function printReport(sink: Sink, results: readonly CheckResult[], showsAll = false): void {
  const findings = results.filter(({ isRedundant }) => isRedundant !== true)
  const isBrief = sink.isTty && !showsAll
  const rows = isBrief ? problemsOf(findings) : findings
  const width = Math.max(0, ...rows.map(({ check }) => check.length))
  // Scripts expect one line per finding, apart from its consequences.
  for (const row of rows)
    printFinding(sink, sink.isTty || showsAll ? row : { ...withoutBeginning(row), changedBefore: [] }, width)
  const { failed, warning, ok, skipped } = tally(findings.filter(({ hint }) => hint === undefined))
  const hints = findings.filter(({ hint }) => hint !== undefined).length
  const checks = `${failed} failed, ${counted(warning, 'warning')}, ${ok} ok, ${skipped} skipped`
  const totals = hints === 0 ? checks : `${checks}, ${counted(hints, 'hint')}`
  sink.line(isBrief && ok > 0 ? `${totals} (--all lists every check)` : totals)
}

/** Incidents come first, because they explain failed checks. A skipped check stays, because it has not passed. */
function problemsOf(findings: readonly CheckResult[]): CheckResult[] {
  const rankOf = ({ cause, state }: CheckResult): number => (cause === undefined ? STATE_ORDER.indexOf(state) : -1)
  return findings
    .filter(({ state, hint }) => state !== 'ok' || hint !== undefined)
    .sort((a, b) => rankOf(a) - rankOf(b))
}

function withoutBeginning(finding: CheckResult): CheckResult {
  const { began: _, ...rest } = finding
  return rest
}

/** Prints the state, the check, the observation and the remedy. `width` is that of the check's column. */
function printFinding(sink: Sink, finding: CheckResult, width: number): void {
  const { check, state, found, wayOut, began, changedBefore = [], consequences = [] } = finding
  const text = state === 'ok' || state === 'skipped' ? state : state.toUpperCase()
  const label = (finding.hint === undefined ? text : 'hint').padEnd('SKIPPED'.length)
  const coloredLabel = sink.isTty
    ? styleText(finding.hint === undefined ? COLORS[state] : 'cyan', label, { stream: sink.stream })
    : label
  const indent = label.length + width + 4
  const paragraphs = [wayOut === '' ? found : `${found}. ${capitalized(wayOut)}`]
  if (began !== undefined) paragraphs.push(began)
  paragraphs.push(...changedBefore.map(line => `Changed before: ${line}`))
  paragraphs.push(...consequences.slice(0, CONSEQUENCES_MAX).map(title => `↳ ${title}`))
  if (consequences.length > CONSEQUENCES_MAX) paragraphs.push(`↳ … ${consequences.length - CONSEQUENCES_MAX} more`)
  const [firstLine = '', ...continuationLines] = paragraphs.flatMap(paragraph =>
    wrapText(printable(paragraph), Math.max(TEXT_WIDTH_MIN, sink.size.columns - indent))
  )
  sink.line(`${coloredLabel}  ${check.padEnd(width)}  ${firstLine}`)
  for (const each of continuationLines) sink.line(`${' '.repeat(indent)}${each}`)
}

function printJsonReport(sink: Sink, findings: readonly CheckResult[]): void {
  const { failed, warning } = tally(findings)
  const status = failed > 0 ? 'failed' : warning > 0 ? 'warning' : 'ok'
  printJson(sink, { status, counts: tally(findings), checks: findings.map(withoutBeginning) })
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

export interface GatherOptions extends KafkaOptions, Pick<AdminOptions, 'intervalMs'> {
  /** The admin port's address, or null if there is none. */
  readonly admin: AdminOptions['address'] | null
  /** A configuration file, already read. */
  readonly file: { readonly path: string; readonly bytes: Uint8Array } | null
}

/**
 * Collects the data for all checks concurrently. A failed query records its error and blocks no other. Never rejects.
 */
export async function gather(options: GatherOptions): Promise<DoctorFacts> {
  const { admin, file, clock, limitMs } = options
  const [kafka, adminFacts, fileFacts] = await Promise.all([
    gatherKafka(options),
    admin === null ? null : gatherAdmin({ ...options, address: admin }),
    file === null ? null : readConfig(file, { clock, limitMs })
  ])
  return { ...kafka, admin: adminFacts, file: fileFacts }
}

async function readConfig(
  { path, bytes }: NonNullable<GatherOptions['file']>,
  limit: Pick<KafkaOptions, 'clock' | 'limitMs'>
): Promise<FileFacts> {
  // Ignore environment variables, because the CLI's environment may differ from the broker's.
  const load = (): Promise<Config> => startConfig({ configFile: path, environment: {}, readFile: () => bytes })
  return { path, config: await attempt(path, load, limit) }
}
