// Samples the brokers of a soak, and formats the progress line.
import fs from 'node:fs'
import path from 'node:path'
import { scrape } from '../../../bench/broker-cluster.ts'
import type { BrokerProcess } from '../../../bench/broker-process.ts'
import { type BrokerSample, eventsBetween, rateBetween, type Sample } from './judge.ts'
import type { Workload } from './workload.ts'

const MIB = 2 ** 20

export async function takeSample(
  brokers: readonly BrokerProcess[],
  workload: Workload,
  seconds: number
): Promise<Sample> {
  return {
    seconds,
    records: workload.service.consumed,
    diskBytes: brokers.reduce((sum, { directory }) => sum + bytesIn(directory), 0),
    logStart: {
      bySize: await workload.logStartOffset('service'),
      byTime: await workload.logStartOffset('transactional')
    },
    brokers: await Promise.all(brokers.map(sampleBroker))
  }
}

async function sampleBroker(broker: BrokerProcess): Promise<BrokerSample> {
  const metric = await scrape(broker)
  return {
    residentMib: metric('process_resident_memory_bytes') / MIB,
    heapMib: metric('nodejs_heap_size_used_bytes') / MIB,
    descriptors: metric('process_open_fds'),
    raftTerm: metric('streambus_raft_term'),
    leaderChanges: metric('streambus_leader_elections_total'),
    isrChanges: metric('streambus_isr_shrinks_total') + metric('streambus_isr_expands_total'),
    compactions: metric('streambus_compactions_total'),
    commits: metric('streambus_transactions_committed_total'),
    aborts: metric('streambus_transactions_aborted_total')
  }
}

/** Retention may delete a file between the listing and its `stat`. */
function bytesIn(directory: string): number {
  return fs
    .readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .reduce((sum, name) => sum + (fs.statSync(path.join(directory, name), { throwIfNoEntry: false })?.size ?? 0), 0)
}

/** Shows the rate since `previous`, and the event counts since `first`. */
export function progressLine(first: Sample, previous: Sample, last: Sample): string {
  const each = (field: keyof BrokerSample): string => last.brokers.map(broker => broker[field].toFixed(0)).join('/')
  const { elections, leaderChanges, isrChanges, compactions, commits, aborts } = eventsBetween(first, last)
  return [
    `minute ${(last.seconds / 60).toFixed(0)}: ${rateBetween(previous, last)} records/s`,
    `RSS ${each('residentMib')} MiB, heap ${each('heapMib')} MiB, descriptors ${each('descriptors')}`,
    `disk ${(last.diskBytes / 1e9).toFixed(1)} GB`,
    `${compactions} compactions, ${commits} commits, ${aborts} aborts`,
    `${elections} elections, ${leaderChanges} leader changes, ${isrChanges} ISR changes`
  ].join('; ')
}
