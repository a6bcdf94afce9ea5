// Collects the campaign's figures, and decides whether each of them levels off.
import fs from 'node:fs'
import path from 'node:path'
import { quantile } from '../../../tools/quantile.ts'
import type { TimeMachine } from './time-machine.ts'

/** How much a figure may grow from the early samples to the late ones. */
const GROWTH_MAX = 0.1
/** Restarts of the same data vary by 25 % on a shared host, so a dozen samples cannot show a smaller growth. */
const TIME_GROWTH_MAX = 0.5
/** Growth below these amounts is accepted. The first entry applies with which a figure's name ends. */
const ALLOWANCES: Readonly<Record<string, number>> = {
  // The history of events reaches back for years, and levels off only at its limit of 1 MiB for each kind.
  '.history size, KiB': 2_048,
  // The Raft log varies by a segment of 2 MiB.
  '__cluster_metadata size, KiB': 1_024,
  // The store varies between 0.7 and 2 MiB from day to day, with the cuts that it has not deleted yet.
  'store: other size, KiB': 1_024,
  // Each arena of glibc's allocator stays at its peak size, and those peaks rise ever more slowly for months.
  'RSS, MiB': 48,
  MiB: 0.5,
  KiB: 256,
  ms: 50,
  count: 8,
  'ms/s': 5
}
const KIB = 1024
const MIB = KIB * KIB

export class Levels {
  readonly #samples = new Map<string, { readonly day: number; readonly value: number }[]>()
  /** The names of the checks that have failed. */
  readonly failures = new Set<string>()
  readonly #file: string

  /** `file` receives every sample. */
  constructor(file: string) {
    this.#file = file
  }

  add(day: number, figures: Readonly<Record<string, number>>): void {
    fs.appendFileSync(this.#file, `${JSON.stringify({ day, ...figures })}\n`)
    for (const [name, value] of Object.entries(figures))
      this.#samples.set(name, [...(this.#samples.get(name) ?? []), { day, value }])
  }

  /** Prints a result, unless the check has failed before. */
  check(name: string, isPassed: boolean, detail: string): void {
    if (!this.failures.has(name)) console.log(`${isPassed ? 'ok  ' : 'FAIL'} ${name}: ${detail}`)
    if (!isPassed) this.failures.add(name)
  }

  /**
   * Compares the median of the first third of the days from `fromDay` on with that of the last third. For a time, it
   * compares the lower quartile, because a busy host only adds to it. A figure without samples in both periods fails.
   */
  judge(fromDay: number, lastDay: number): void {
    const third = (lastDay - fromDay) / 3
    for (const [name, samples] of this.#samples) {
      const fraction = isTime(name) ? 0.25 : 0.5
      const [early, late] = [fromDay, lastDay - third].map(startDay => {
        const period = samples.filter(({ day }) => day >= startDay && day <= startDay + third)
        return quantile(
          period.map(({ value }) => value),
          fraction
        )
      }) as [number, number]
      this.checkGrowth(name, early, late)
    }
  }

  checkGrowth(name: string, early: number, late: number): void {
    const [, allowance = 0] = Object.entries(ALLOWANCES).find(([ending]) => name.endsWith(ending)) ?? []
    this.check(
      name,
      late - early <= Math.max(early * (name.endsWith(', ms') ? TIME_GROWTH_MAX : GROWTH_MAX), allowance),
      `${early.toFixed(1)}, then ${late.toFixed(1)}`
    )
  }
}

function isTime(name: string): boolean {
  return /, ms(\/s)?$/.test(name)
}

export interface MeasuredBroker {
  readonly pid?: number | null | undefined
  readonly adminUrl: string
}

export async function processFigures(
  time: TimeMachine,
  { pid, adminUrl }: MeasuredBroker,
  headers = {}
): Promise<Record<string, number>> {
  const lines = await metricLines(adminUrl, headers)
  const { heapUsed, codeBytes, arrayBuffers, rss } = await time.measure(pid ?? 0, { collects: true })
  const metric = (name: string): number => Number(lines.find(line => line.startsWith(`${name} `))?.slice(name.length))
  return {
    'heap, MiB': heapUsed / MIB,
    'heap without code, MiB': (heapUsed - codeBytes) / MIB,
    'buffers, MiB': arrayBuffers / MIB,
    'RSS, MiB': rss / MIB,
    'descriptors, count': metric('process_open_fds'),
    'series, count': lines.length,
    'producer ids, count': metric('streambus_producer_ids')
  }
}

async function metricLines(adminUrl: string, headers: Record<string, string>): Promise<string[]> {
  // The broker closes an idle connection when its clock moves.
  const get = (): Promise<Response> => fetch(`${adminUrl}/metrics`, { headers })
  const response = await get().catch(get)
  if (!response.ok) throw new Error(`/metrics responded with status ${response.status}`)
  return (await response.text()).split('\n').filter(line => /^\w/.test(line))
}

/** The number and size of the files below `directory`, by its entries. The partitions of a topic count together. */
export function fileFigures(directory: string, kinds: readonly string[]): Record<string, number> {
  const figures: Record<string, number> = {}
  const add = (kind: string, count: number, bytes: number): void => {
    figures[`${kind} files, count`] = (figures[`${kind} files, count`] ?? 0) + count
    figures[`${kind} size, KiB`] = (figures[`${kind} size, KiB`] ?? 0) + bytes / KIB
  }
  for (const kind of [...kinds, 'other']) add(kind, 0, 0)
  const visit = (parent: string, parentKind: string | null): void => {
    for (const entry of listing(parent)) {
      const file = path.join(parent, entry.name)
      const kind = parentKind ?? kinds.find(each => entry.name.startsWith(each)) ?? 'other'
      if (entry.isDirectory()) visit(file, kind)
      add(kind, 1, entry.isFile() ? (fs.statSync(file, { throwIfNoEntry: false })?.size ?? 0) : 0)
    }
  }
  visit(directory, null)
  return figures
}

/** The broker may delete a directory during the walk. */
function listing(directory: string): fs.Dirent[] {
  try {
    return fs.readdirSync(directory, { withFileTypes: true })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw error
  }
}

export function prefixed(prefix: string, figures: Readonly<Record<string, number>>): Record<string, number> {
  return Object.fromEntries(Object.entries(figures).map(([name, value]) => [`${prefix} ${name}`, value]))
}
