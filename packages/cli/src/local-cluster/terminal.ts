// The output of a local cluster on a terminal: a greeting, and only those log lines that need attention.
import { byPlatform } from '@streambus/base/format'
import type { Config } from '@streambus/broker/config'
import { type LogLine, routineStartupEvents, textLine } from '@streambus/broker/local-cluster'
import { type GreetingRow, greeting } from '../output/greeting.ts'

/** These info events explain why a startup takes long, and end a warning. */
const SHOWN_INFO_EVENTS: ReadonlySet<unknown> = new Set(['cluster_awaited', 'incident_closed'])
/** Every broker logs these events of the whole cluster, so that each log is complete. One terminal needs them once. */
const CLUSTER_EVENTS: ReadonlySet<unknown> = new Set([
  'broker_fenced',
  'isr_shrunk',
  'partitions_offline',
  'metadata_version_unsafe',
  'incident_opened',
  'incident_updated',
  'incident_closed'
])
/** The brokers log such an event within this time of each other. */
const SAME_EVENT_MS = 20_000

export class ClusterTerminal {
  readonly #config: Config
  readonly #omittedEvents: ReadonlySet<unknown>
  readonly #isColoured: boolean
  /** The recently printed lines of CLUSTER_EVENTS. */
  #printed: LogLine[] = []

  /** `config` has the settings that the brokers share. */
  constructor(config: Config, { isColoured }: { readonly isColoured: boolean }) {
    this.#config = config
    this.#omittedEvents = routineStartupEvents(config)
    this.#isColoured = isColoured
  }

  /** Formats a line of a broker's standard error. Returns '' for a line that is left out. */
  format(output: string): string {
    const line = parseLogLine(output)
    if (line === null) return output
    const isRoutine = line['level'] === 'info' && !SHOWN_INFO_EVENTS.has(line['event'])
    if (isRoutine || this.#omittedEvents.has(line['event'])) return ''
    if (CLUSTER_EVENTS.has(line['event'])) {
      this.#printed = this.#printed.filter(each => timeOf(line) - timeOf(each) < SAME_EVENT_MS)
      const earlier = this.#printed.findLast(each => each['message'] === line['message'])
      if (earlier !== undefined && earlier['broker_id'] !== line['broker_id']) return ''
      this.#printed.push(line)
    }
    return textLine(line, this.#isColoured).trimEnd()
  }

  /** `pids` are the process ids of the brokers 1, 2 and so on. */
  greeting(pids: readonly (number | undefined)[]): string[] {
    const config = this.#config
    const rows: GreetingRow[] = [['Brokers', pids.map((pid, index) => `${index + 1} (pid ${pid})`).join(', ')]]
    const kill = byPlatform('kill -9', 'taskkill /f /pid')
    // A smaller cluster does not tolerate a failure. Broker 1 serves the console.
    if (pids.length >= 3) rows.push(['Failover', `${kill} ${pids[1]}    (crashes broker 2)`])
    const admin = config.adminListener?.port === 0 ? null : config.adminListener
    const http = config.httpListener?.port === 0 ? null : config.httpListener
    return greeting({ config, admin, http, workingDirectory: process.cwd(), rows })
  }
}

function timeOf(line: LogLine): number {
  return Date.parse(String(line['timestamp']))
}

/** Null for other output, such as a configuration error. */
function parseLogLine(output: string): LogLine | null {
  if (!output.startsWith('{')) return null
  try {
    return JSON.parse(output) as LogLine
  } catch {
    return null
  }
}
