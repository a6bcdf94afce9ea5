// Reverses a standby's mirror, with a client for each cluster. Each function continues an interrupted run.
import { check } from '@streambus/client'
import {
  Errors,
  promoteMirrorApi,
  type ReverseMirrorRequest,
  type ReverseMirrorResponse,
  reverseMirrorApi
} from '@streambus/protocol'
import { BrokerError, type ClusterClient, isRetriable, sleep } from '@streambus/wire-client'
import type { MirrorDefinition, MirrorProblem } from '../requests/mirror-status.ts'
import { controlMirror, describeMirror } from './requests.ts'

const POLL_MS = 100
/** Long enough for the copy to resume after a leader change. */
const CHECK_WAIT_MS = 3_000
/** The blockers of a promotion that end by themselves once the primary rejects writes. */
const TRANSIENT_BLOCKERS: ReadonlySet<string> = new Set([
  'source-active',
  'lag',
  'unconfirmed',
  'open-transaction',
  'group-behind',
  'schedules-running',
  'groups-unknown'
])

export type TopicChange = ReverseMirrorResponse['changes'][number]

export interface ReversalStep {
  readonly name: string
  /** The mirror's source, which becomes the standby. */
  readonly primary: ClusterClient
  /** How long each step may take. */
  readonly waitMs: number
  readonly onWait: (reason: string) => void
}

export interface Reversal extends ReversalStep {
  /** The cluster that has the mirror, and becomes the primary. */
  readonly standby: ClusterClient
  readonly standbyClusterId: string
  /** The definition of the reverse mirror. */
  readonly definition: MirrorDefinition
}

/** Throws BrokerError if a switch could not be completed. Changes nothing. */
export async function checkSwitch(reversal: Reversal): Promise<void> {
  const { name, standby } = reversal
  const { topics } = await repeat(reversal, () => send(standby, { name, action: 'describe' }))
  const states = new Set(topics.map(({ state }) => state))
  if (topics.some(({ isForced }) => isForced) || (states.has('promoted') && states.has('mirroring'))) {
    const remedy = `once all are promoted, run \`streambus mirror rejoin ${name}\``
    throw rejection(name, `topics were promoted without a switch: ${remedy}`)
  }
  await previewRejoin(reversal)
  await repeat({ ...reversal, waitMs: CHECK_WAIT_MS }, async () => {
    const response = await standby.sendToAny(promoteMirrorApi, { name, topics: null, validateOnly: true })
    check(`mirror ${name}`, response)
    const blockers = response.blockers.filter(({ kind }) => !TRANSIENT_BLOCKERS.has(kind))
    return { waitsFor: blockers.length === 0 ? null : `the switch is blocked: ${blockers.map(textOf).join('; ')}` }
  })
  const { lagMs } = await describeMirror(standby, name)
  if (lagMs !== null && lagMs > Math.max(reversal.waitMs, CHECK_WAIT_MS))
    throw rejection(name, `the standby is ${lagMs} ms behind: wait until it has caught up, or raise --wait`)
}

/** Demotes the primary, promotes the standby, and starts the reverse mirror. Cancels itself if the promotion fails. */
export async function switchMirror(reversal: Reversal): Promise<readonly TopicChange[]> {
  const { name, standby } = reversal
  try {
    await repeat(reversal, async () => {
      // Each attempt demotes again, because the mirror may have found a new topic.
      const demotion = await sendToPrimary(reversal, 'demote')
      if (demotion.waitsFor !== null) return demotion
      const response = await standby.sendToAny(promoteMirrorApi, { name, topics: null })
      if (response.errorCode === Errors.POLICY_VIOLATION.code) return { waitsFor: response.errorMessage ?? '' }
      check(`mirror ${name}`, response)
      return { waitsFor: null }
    })
  } catch (error) {
    const outcome = await cancelSwitch(reversal, standby).then(
      () => 'the switch was cancelled, and the primary accepts writes',
      () => 'the primary may still reject writes: repeat the command, or add --cancel'
    )
    throw withNote(error, outcome)
  }
  return complete(reversal, 'switch').catch((error: unknown) => {
    throw withNote(error, 'the standby is promoted, but the reversal is incomplete')
  })
}

/** Makes the primary writable again. Without `standby`, does not check that the standby is still read-only. */
export async function cancelSwitch(step: ReversalStep, standby: ClusterClient | null): Promise<void> {
  const { name, primary } = step
  if (standby !== null) await repeat(step, () => send(standby, { name, action: 'fence' }))
  await repeat(step, () => send(primary, { name, action: 'cancel' }))
}

/** Validates the reverse mirror, and returns what a rejoin would change now. */
export async function previewRejoin(reversal: Reversal): Promise<readonly TopicChange[]> {
  return (await repeat(reversal, () => sendToPrimary(reversal, 'check'))).changes
}

/** Makes the old primary a standby of the promoted cluster, and saves its extra records. */
export async function rejoinMirror(reversal: Reversal): Promise<readonly TopicChange[]> {
  await repeat(reversal, () => sendToPrimary(reversal, 'demote'))
  const planned = await previewRejoin(reversal)
  const changes = await complete(reversal, 'rejoin')
  // The retry of a request whose response was lost reports no changes.
  return changes.length > 0 ? changes : planned
}

async function complete(reversal: Reversal, action: 'switch' | 'rejoin'): Promise<readonly TopicChange[]> {
  const { changes } = await repeat(reversal, () => sendToPrimary(reversal, action))
  // The promoted mirror would report the reverse mirror's copies as late writes.
  await controlMirror(reversal.standby, { name: reversal.name, action: 'delete', topics: null }).catch(
    (error: unknown) => {
      if (!(error instanceof BrokerError && error.errorName === 'RESOURCE_NOT_FOUND')) throw error
    }
  )
  return changes
}

async function sendToPrimary(reversal: Reversal, action: string): Promise<ReverseMirrorResponse> {
  const { name, standbyClusterId, primary, standby } = reversal
  const description = await send(standby, { name, action: 'describe' })
  if (description.waitsFor !== null) return description
  const { replicationFactor, bytesPerSecond } = reversal.definition
  const numbers = { replicationFactor: replicationFactor ?? -1, bytesPerSecond: bytesPerSecond ?? -1 }
  const definition = { ...reversal.definition, ...numbers }
  return send(primary, { name, action, standbyClusterId, definition, topics: description.topics })
}

async function send(
  cluster: ClusterClient,
  request: Pick<ReverseMirrorRequest, 'name' | 'action'> & Partial<ReverseMirrorRequest>
): Promise<ReverseMirrorResponse> {
  const response = await cluster.sendToAny(reverseMirrorApi, { definition: null, topics: [], ...request })
  check(`mirror ${request.name}`, response)
  return response
}

/** Repeats `attempt` while it waits for something, or fails with a retriable error. */
async function repeat<Result extends { readonly waitsFor: string | null }>(
  { name, primary: { clock }, waitMs, onWait }: ReversalStep,
  attempt: () => Promise<Result>
): Promise<Result> {
  const deadlineMs = clock.monotonicMs() + waitMs
  for (;;) {
    let reason: string
    try {
      const result = await attempt()
      if (result.waitsFor === null) return result
      reason = result.waitsFor
    } catch (error) {
      if (!isRetriable(error)) throw error
      reason = (error as Error).message
    }
    if (clock.monotonicMs() >= deadlineMs) throw rejection(name, `after ${waitMs} ms, ${reason}`)
    onWait(reason)
    await sleep(clock, POLL_MS)
  }
}

function rejection(name: string, message: string): BrokerError {
  return new BrokerError(Errors.POLICY_VIOLATION, `mirror ${name}`, message)
}

function withNote(error: unknown, note: string): unknown {
  if (error instanceof Error) error.message += `; ${note}`
  return error
}

function textOf({ subject, message }: MirrorProblem): string {
  return subject === '' ? message : `${subject}: ${message}`
}
