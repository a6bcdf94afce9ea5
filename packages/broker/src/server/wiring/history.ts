// Creates the recorder of the console history, and its archive in a log directory.
import { nodeDisk } from '@streambus/base/node'
import { HISTORY_DIRECTORY } from '@streambus/storage-log'
import { HistoryArchive } from '../../http/history/history-archive.ts'
import { HistoryRecorder } from '../../http/history/history-recorder.ts'
import { levelBackend } from '../../http/history/level-backend.ts'
import type { BrokerContext, BrokerOptions } from './context.ts'
import type { Monitoring } from './monitoring.ts'
import type { Running } from './running.ts'

export function createHistoryRecorder({ clock, log, view, cluster }: BrokerContext & Monitoring): HistoryRecorder {
  return new HistoryRecorder({
    clock,
    log: log.named('history'),
    async report() {
      const { value: reports, missingBrokers } = await cluster.brokers({ withChecks: false })
      return { reports, missing: view.cluster().brokers.filter(({ id }) => missingBrokers.includes(id)) }
    },
    async groups() {
      const { value: groups } = await cluster.groups()
      return groups.map(({ group: { groupId }, lagSeconds, lag }) => ({ groupId, lagSeconds, lag }))
    }
  })
}

/** Null: nothing is stored. `options.disk` is the disk as the caller gave it, before it is wrapped for metrics. */
export function createHistoryArchive(options: BrokerOptions, running: Running): HistoryArchive | null {
  const { config, disk, clock, log } = options
  const { historyBackend: backend = disk === nodeDisk ? levelBackend(disk, clock) : null } = options
  const bytesMax = config.values['console.history.max.bytes']
  // The directory of the metadata log stays the same when log.dirs is reordered.
  const home = running.directories.find(({ path }) => running.quorum.directory.startsWith(`${path}/`))
  if (backend === null || bytesMax === 0 || home === undefined) return null
  const state = running.diskWatch.stateOf(home)
  return new HistoryArchive({
    backend,
    // One level deeper than dump-log descends, which would take LevelDB's .log files for segments.
    directory: `${home.path}/${HISTORY_DIRECTORY}/leveldb`,
    clock,
    log: log.named('history'),
    timelines: running.timelines,
    bytesMax,
    isStalled: () => state.isStalled,
    diskProblem: () => (state.isStalled ? null : (state.refusal ?? state.failing))
  })
}
