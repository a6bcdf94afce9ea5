// Findings about transactions that block read_committed consumers, or that time out.
import { formatDuration, listed } from '@streambus/base/format'
import { PROBLEM_MS } from '../lag/verdict.ts'
import { finding, type Observation } from './finding.ts'

/** From this age, an open transaction can explain a blocked consumer. */
export const BLOCKING_MS = 15_000
/** From this age, an open transaction is a hint, unless its producer still writes, as in a long checkpoint interval. */
const LONG_MS = 15 * 60_000
const OPEN_STATES = new Set(['Ongoing', 'PrepareCommit', 'PrepareAbort'])

interface Transaction {
  readonly transactionalId: string
  readonly state: string
  readonly startedMs: number
  readonly timeoutMs: number
  readonly partitions: ReadonlyMap<string, unknown>
  readonly timedOutMs?: number | undefined
  /** The time since the producer's last known write to the transaction; null if none is known. */
  readonly idleMs?: number | null
  /** Whether `idleMs` covers all partitions of the transaction. */
  readonly isIdleKnown?: boolean
}

interface Hanging {
  readonly topic: string
  readonly partition: number
  readonly firstOffset: number
}

export function transactionFindings(
  transactions: Iterable<Transaction>,
  hanging: readonly Hanging[],
  nowMs: number
): Observation[] {
  const onePerTopic = new Map(hanging.map(each => [each.topic, each]))
  const findings = Array.from(onePerTopic.values(), ({ topic, partition, firstOffset: offset }) =>
    finding({
      cause: 'transaction-hanging',
      severity: 'critical',
      subject: { kind: 'topic', name: topic },
      title: `A transaction is hanging in ${topic}`,
      evidence: [
        'No coordinator knows the transaction, so it will never end.',
        `read_committed consumers are blocked at offset ${offset} of partition ${partition}.`
      ],
      next: 'Abort it on the console’s Transactions page. That discards its records, and consumers continue after them.',
      topics: [topic],
      record: { topic, partition, offset }
    })
  )
  for (const transaction of transactions) {
    const { transactionalId: name, state, startedMs, timeoutMs, timedOutMs = -Infinity } = transaction
    const ageMs = nowMs - startedMs
    // Report a timeout until the producer has had time for two more transactions, so that the finding does not flap.
    if (nowMs - timedOutMs < 2 * (timeoutMs + PROBLEM_MS)) findings.push(timeoutFinding(transaction))
    if (!OPEN_STATES.has(state) || ageMs < BLOCKING_MS) continue
    const { isWritten, evidence, next } = activityOf(transaction)
    findings.push(
      finding({
        cause: 'transaction-open',
        ...aboutTransaction(transaction, [`It blocks read_committed consumers. Its state is ${state}.`, ...evidence]),
        title: `The transaction of ${name} has been open for ${formatDuration(ageMs)}`,
        next,
        needsConsequence: true,
        isHint: !isWritten && ageMs >= LONG_MS
      })
    )
  }
  return findings
}

/** The subject of a finding about a transaction, and the evidence with the facts of that transaction. */
function aboutTransaction(
  { transactionalId: name, timeoutMs, partitions }: Transaction,
  evidence: readonly string[]
): Pick<Observation, 'subject' | 'evidence' | 'topics'> {
  const topics = [...partitions.keys()]
  const facts = [
    `Its producer's transaction.timeout.ms is ${formatDuration(timeoutMs)}.`,
    ...(topics.length === 0 ? [] : [`It writes to ${listed(topics)}.`])
  ]
  return { subject: { kind: 'transaction', name }, evidence: [...evidence, facts.join(' ')], topics }
}

function timeoutFinding(transaction: Transaction): Observation {
  return finding({
    cause: 'transaction-timeout',
    ...aboutTransaction(transaction, ['The coordinator aborted one at its timeout, and none has committed since.']),
    title: `The transactions of ${transaction.transactionalId} time out`,
    next: "Commit more often, or raise the producer's transaction.timeout.ms.",
    // A single timeout is normal after a producer's crash.
    needsConsequence: true
  })
}

interface Activity {
  readonly isWritten: boolean
  readonly evidence: readonly string[]
  readonly next: string
}

/** An abort loses a running job's records, so the advice mentions it only if the producer is known to be idle. */
function activityOf({ state, idleMs = null, isIdleKnown = false }: Transaction): Activity {
  if (state !== 'Ongoing') {
    const next = 'It ends once its markers are written. Check that its partitions have a leader and accept writes.'
    return { isWritten: false, evidence: [], next }
  }
  if (idleMs !== null && idleMs < PROBLEM_MS) {
    const next = 'Let it finish. If consumers cannot wait that long, shorten the commit or checkpoint interval.'
    return { isWritten: true, evidence: ['Its producer is still writing to it.'], next }
  }
  const next =
    'Check whether its producer is still running. Otherwise the coordinator discards its records at the timeout.'
  if (idleMs === null || !isIdleKnown) return { isWritten: false, evidence: [], next }
  return {
    isWritten: false,
    evidence: [`Its producer has not written to it for ${formatDuration(idleMs)}.`],
    next: 'Check whether its producer is still running or will recover from a checkpoint. Only if it is gone for good, abort the transaction on the console’s Transactions page, which discards its records.'
  }
}
