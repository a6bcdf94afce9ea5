// Runs the load test with its own broker and Prometheus, and checks that wrong metrics are noticed.
import fs from 'node:fs'
import path from 'node:path'
import { hasProgram } from '../../../delivery/stack/files.ts'
import type { ScrapeConfig } from '../../../delivery/stack/scrape-config.ts'
import { startBroker } from '../../../faults/durability/broker.ts'
import { type Cleanup, withCleanup } from '../../../faults/durability/cleanup.ts'
import { LivePrometheus } from '../prometheus.ts'
import { AdminProxy } from './admin-proxy.ts'
import { checkLoad } from './check-load.ts'
import { CountingProxy } from './counting-proxy.ts'
import { DiskTally } from './disk-tally.ts'
import { LOAD_CONFIG } from './drive-load.ts'
import { differences } from './expectation.ts'
import { expectations } from './expectations.ts'

/** The negative control renames this metric, as a careless change of the catalogue might. */
const RENAMED = 'streambus_messages_produced_total'

export interface WholeLoadOptions {
  readonly say: (line: string) => void
  /** The directory for configuration files and data. */
  readonly folder: string
}

/** Why the load test cannot run on this machine, or null if it can. */
export function whyNotLoad(): string | null {
  return hasProgram('prometheus') ? null : 'prometheus is not installed'
}

/**
 * Runs the load twice on a new broker. The scraped metrics must equal the test's counts, and the comparison must fail
 * if a metric is renamed or nothing was scraped. Returns one message per problem.
 */
export function checkWholeLoad({ say, folder }: WholeLoadOptions): Promise<string[]> {
  return withCleanup(async cleanup => {
    const proxy = await CountingProxy.start()
    cleanup.add('proxy', () => proxy.close())
    const config = { ...LOAD_CONFIG, 'advertised.listeners': proxy.advertised }
    const [broker] = await startBroker(cleanup, { config })
    proxy.lead(broker.bootstrap)
    const disk = new DiskTally(broker.dataDir)
    const admin = await AdminProxy.start(broker.adminUrl)
    cleanup.add('admin proxy', () => admin.close())
    const start = prometheusIn(folder, new URL(admin.url).host, cleanup)
    const prometheus = await start('prometheus', {})
    const renaming = await start('renaming', { metric_relabel_configs: [rename(RENAMED)] })
    const empty = await start('empty', { metric_relabel_configs: [{ action: 'drop', regex: '.*' }] })
    const problems: string[] = []
    for (const name of ['load', 'load again'])
      problems.push(...(await checkLoad({ proxy, disk, admin, prometheus, say, name: name.replace(' ', '-') })))
    await admin.hold()
    const held = Date.now() / 1000
    await renaming.until(`timestamp(streambus_ready) >= ${held}`, ({ length }) => length > 0)
    const expected = expectations({ wire: proxy.tally, disk, admin: admin.requests })
    const missed = await differences(expected, expr => renaming.query(expr))
    if (!missed.some(({ query }) => query.name === RENAMED))
      problems.push(`negative control: that ${RENAMED} is not there is not noticed`)
    const unnoticed = expected.length - (await differences(expected, expr => empty.query(expr))).length
    // An empty Prometheus rightly matches the expectations of an absent series or a total of 0.
    const expectedEmpty = expected.filter(
      ({ expected: value, query }) => value === null || (value === 0 && query.of === 'total')
    )
    if (unnoticed > expectedEmpty.length)
      problems.push(`negative control: ${unnoticed} numbers equal those of an empty Prometheus`)
    say(
      `negative controls: ${missed.length} numbers differ where ${RENAMED} is renamed, ${expected.length - unnoticed} of ${expected.length} where nothing was scraped`
    )
    return problems
  })
}

function rename(metric: string): object {
  return { source_labels: ['__name__'], regex: metric, target_label: '__name__', replacement: `${metric}_renamed` }
}

/** Returns a function that starts a Prometheus in its own folder, scraping `target` with the given relabelling. */
function prometheusIn(
  folder: string,
  target: string,
  cleanup: Cleanup
): (name: string, relabelling: Partial<ScrapeConfig>) => Promise<LivePrometheus> {
  return async (name, relabelling) => {
    const own = path.join(folder, name)
    fs.mkdirSync(own)
    const job = { job_name: 'streambus', static_configs: [{ targets: [target] }], ...relabelling }
    const prometheus = await LivePrometheus.start(own, { jobs: [job] })
    cleanup.add(name, () => prometheus.stop())
    return prometheus
  }
}
