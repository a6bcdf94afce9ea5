// Enumerates the logs that three replicas can have, by exploring a small model of the replication protocol.

const RECORDS_MAX = 2
export const LEADER_EPOCH_MAX = 2

export interface ModelLog {
  /** One digit per offset from 0 on: the leader epoch of the record. An offset and an epoch identify a record. */
  readonly records: string
  /** The log start offset. The records below it are deleted, and are kept here only to tell histories apart. */
  readonly start: number
  /** Whether the replica is in the ISR or the ELR. A record is committed once all such replicas have it. */
  readonly isComplete: boolean
}

export interface History {
  readonly logs: readonly ModelLog[]
  /** The epoch of the only unclean election, or −1 if there was none. */
  readonly uncleanEpoch: number
  /** The records that the winner of the unclean election had. Undefined if its log was empty. */
  readonly kept?: string
}

/** The first log is the leader's. */
interface State extends History {
  readonly epoch: number
}

export function commonPrefix(a: string, b: string): string {
  let length = 0
  while (length < a.length && a[length] === b[length]) length++
  return a.slice(0, length)
}

export function committedOf({ logs }: History): string {
  return logs
    .filter(log => log.isComplete)
    .map(log => log.records)
    .reduce(commonPrefix)
}

/** Every reachable history, once for all orders of the followers; those with the fewest steps first. */
export function histories(): History[] {
  const empty = { records: '', start: 0, isComplete: true }
  const states = new Map<string, State>([['', { logs: [empty, empty, empty], epoch: 0, uncleanEpoch: -1 }]])
  for (const state of states.values()) {
    for (const next of [...leaderSteps(state), ...followerSteps(state, 1), ...followerSteps(state, 2)]) {
      const [leader, ...followers] = next.logs.map(keyOf)
      const key = `${next.epoch} ${next.uncleanEpoch} ${next.kept} ${leader} ${followers.toSorted().join()}`
      if (!states.has(key)) states.set(key, next)
    }
  }
  return [...states.values()]
}

/**
 * Equal for histories that differ only in the order of the replicas, in the records of those whose index is not
 * `visible`, or in epochs that were skipped.
 */
export function viewOf(history: History, visible: readonly number[]): string {
  const { logs, uncleanEpoch, kept = '' } = history
  const shown = logs.map((log, at) => (visible.includes(at) ? log : { ...log, records: '?' }))
  const used = [
    ...new Set(`${uncleanEpoch < 0 ? '' : uncleanEpoch}${logs.map(log => log.records).join('')}`)
  ].toSorted()
  const renumber = (epochs: string): string => epochs.replace(/\d/g, epoch => String(used.indexOf(epoch)))
  const keys = shown.map(log => keyOf({ ...log, records: renumber(log.records) })).toSorted()
  return `${used.indexOf(String(uncleanEpoch))} ${renumber(kept)} ${renumber(committedOf(history))} ${keys.join()}`
}

function keyOf({ records, start, isComplete }: ModelLog): string {
  return `${records}/${start}/${isComplete}`
}

function withLog(state: State, at: number, change: Partial<ModelLog>): State {
  return { ...state, logs: state.logs.with(at, { ...(state.logs[at] as ModelLog), ...change }) }
}

/** The leader appends a record, or deletes a committed one. */
function* leaderSteps(state: State): Generator<State> {
  const { records, start } = state.logs[0] as ModelLog
  if (records.length < RECORDS_MAX) yield withLog(state, 0, { records: records + state.epoch })
  if (start < committedOf(state).length) yield withLog(state, 0, { start: start + 1 })
}

/** A follower fetches, leaves or joins the ISR, or is elected. */
function* followerSteps(state: State, at: number): Generator<State> {
  const [leader, log] = [state.logs[0], state.logs[at]] as [ModelLog, ModelLog]
  const agreed = commonPrefix(log.records, leader.records)
  const hasDiverged = agreed !== log.records
  if (agreed.length < Math.max(log.start, leader.start)) {
    yield withLog(state, at, { records: leader.records.slice(0, leader.start), start: leader.start })
  } else {
    const records = hasDiverged ? agreed : leader.records.slice(0, agreed.length + 1)
    yield withLog(state, at, { records, start: Math.max(log.start, leader.start) })
  }
  const hasEarlierEpochs = agreed === leader.records || leader.records[agreed.length] === String(state.epoch)
  const isCaughtUp = !hasDiverged && hasEarlierEpochs && agreed.length >= committedOf(state).length
  if (log.isComplete || (isCaughtUp && log.start >= leader.start))
    yield withLog(state, at, { isComplete: !log.isComplete })
  if (state.epoch === LEADER_EPOCH_MAX) return
  const epoch = state.epoch + 1
  const logs = state.logs.with(0, log).with(at, leader)
  if (log.isComplete) yield { ...state, epoch, logs }
  else if (state.uncleanEpoch < 0) {
    const kept = log.start < log.records.length && { kept: log.records }
    yield {
      epoch,
      uncleanEpoch: epoch,
      ...kept,
      logs: logs.map((each, index) => ({ ...each, isComplete: index === 0 }))
    }
  }
}
