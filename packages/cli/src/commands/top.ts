// `streambus top`: shows live throughput, latency, lag and disk usage of a cluster and one of its brokers.

import { formatTimestamp } from '@streambus/admin/format'
import { adminUrl, momentAfter, momentOf } from '@streambus/admin/monitoring'
import { type AdminOption, requireAdminPort } from '../admin-port.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call, InternalOption } from '../io.ts'
import { printJson } from '../output/table.ts'
import { roomFor, watch } from '../output/watch.ts'
import { sampleCluster } from '../top/cluster.ts'
import { type Reading, readingOf } from '../top/reading.ts'
import { type ScreenSize, screenOf } from '../top/screen.ts'

export interface TopOptions extends AdminOption, InternalOption {
  readonly interval: number
  readonly once?: boolean
}

/** Interval between the first two scrapes. */
const FIRST_MS = 1_000

/** Refreshes on a terminal, and prints once otherwise. Rates are computed between two scrapes. */
export async function top(call: Call<TopOptions>): Promise<number> {
  const { io, options } = call
  const address = await requireAdminPort(call)
  const scraped = { address, clock: io.clock, timeoutMs: options.timeout }
  let before = await momentOf(scraped)
  let sample = await sampleCluster(scraped)
  const read = async (): Promise<Reading> => {
    const after = await momentAfter(before, scraped)
    const next = await sampleCluster(scraped)
    const reading = readingOf({ before, after }, { before: sample, after: next })
    before = after
    sample = next
    return reading
  }
  await new Promise<void>(resolve => void io.clock.after(Math.min(FIRST_MS, options.interval), resolve))
  if (options.json) {
    printJson(io.stdout, await read())
    return ExitCode.ok
  }
  const title = (hint: string): string => `${formatTimestamp(io.clock.wallMs())}  ${adminUrl(address)}${hint}`
  const { stdout } = io
  const internal = options.internal === true
  if (options.once || !stdout.canRedraw) {
    const { columns } = stdout.size
    for (const line of screenOf(await read(), title(''), { columns, internal })) stdout.line(line)
    return ExitCode.ok
  }
  const room = (): ScreenSize => ({ columns: stdout.size.columns, rows: roomFor(stdout), internal })
  await watch({
    io,
    intervalMs: options.interval,
    frame: async () => screenOf(await read(), title(`  Ctrl-C to exit; every ${options.interval} ms`), room()),
    abort() {}
  })
  return ExitCode.ok
}
