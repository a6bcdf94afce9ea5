// Decides which findings explain another. An explanation comes earlier in the table of causes, and either has the same
// subject or impairs a resource that the other finding needs.
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '@streambus/protocol/internal-topics'
import { CAUSES, type Cause, type Resource, traitsOf } from './causes.ts'
import { type Finding, incidentKeyOf, isReader, type Observation } from './finding.ts'

type Test = (cause: Finding, consequence: Finding) => boolean

const always: Test = () => true
const shareBroker: Test = (a, b) => a.brokers.some(id => b.brokers.includes(id))
const shareTopic: Test = (a, b) => a.topics.some(name => b.topics.includes(name))
/**
 * Whether two findings concern the same client. Unrelated applications often share a library's default client id, so if
 * both findings have topics, those must overlap too.
 */
const shareClient: Test = (a, b) =>
  !(isReader(a) && isReader(b)) &&
  a.clients.some(({ clientId }) => b.clients.some(other => other.clientId === clientId)) &&
  (a.topics.length === 0 || b.topics.length === 0 || shareTopic(a, b))

/** Whether two findings concern the same instance of a resource. */
const SHARES: Readonly<Record<Resource, Test>> = {
  quorum: always,
  availability: always,
  records: always,
  broker: shareBroker,
  listener: shareBroker,
  connections: shareBroker,
  topic: shareTopic,
  transactions: shareTopic,
  keys: shareTopic,
  retention: shareTopic,
  writes: (a, b) =>
    isReader(b) ? a.topics.includes(OFFSETS_TOPIC) : a.topics.includes(TRANSACTIONS_TOPIC) || shareTopic(a, b),
  requests: shareClient,
  process: shareClient
}

/** For each cause, those upstream of it, and the resources through which each can explain it. */
const UPSTREAM = new Map(
  CAUSES.map((cause, rank) => {
    const { needs = [] } = traitsOf(cause)
    const resourcesOf = (other: Cause) => traitsOf(other).impairs?.filter(each => needs.includes(each)) ?? []
    return [cause, CAUSES.slice(0, rank).map(other => [other, resourcesOf(other)] as const)]
  })
)

export interface Explained {
  readonly finding: Observation
  readonly parent: Explained | null
}

/** Returns a function that lists the explanations of a finding among `all`, the furthest upstream first. */
export function explainer<Entry extends Explained>(all: readonly Entry[]): (consequence: Entry) => Entry[] {
  const byCause = Map.groupBy(all, ({ finding }) => finding.cause)
  const byKey = Map.groupBy(all, ({ finding }) => incidentKeyOf(finding))
  return entry => {
    const { finding } = entry
    // A hint does no harm to its own subject, so it can explain a finding only through a resource.
    const own = byKey.get(incidentKeyOf(finding))?.filter(each => each.finding.isHint !== true) ?? []
    const upstream = (UPSTREAM.get(finding.cause) ?? []).flatMap(([cause, resources]) =>
      (resources.length > 0 ? (byCause.get(cause) ?? []) : own).filter(
        each =>
          each.finding.cause === cause &&
          (own.includes(each) || resources.some(resource => SHARES[resource](each.finding, finding)))
      )
    )
    const losses = byCause.get('records-lost')?.filter(each => isOutOfRange(each.finding, finding)) ?? []
    const { isOutcome = false } = traitsOf(finding.cause)
    return [...losses, ...upstream].filter(each => (isOutcome || !each.finding.isOver) && !followsFrom(each, entry))
  }
}

/**
 * Whether a client's requests fail with OFFSET_OUT_OF_RANGE because its group has lost records. This is the only
 * explanation against the order of the causes. A Fetch request names no group, so match by client and topic.
 */
function isOutOfRange(loss: Finding, other: Finding): boolean {
  const isClient = other.cause === 'requests-rejected' && other.subject.kind === 'client'
  return isClient && shareClient(loss, other) && shareTopic(loss, other)
}

function followsFrom(entry: Explained | null, cause: Explained): boolean {
  return entry !== null && (entry === cause || followsFrom(entry.parent, cause))
}

/** Whether these are a lost broker and a stalled reader, which may still be waiting for that broker's response. */
export function isFailoverStall(cause: Finding, consequence: Finding): boolean {
  const { needs = [] } = traitsOf(consequence.cause)
  const isStall = isReader(consequence) && (needs.includes('broker') || consequence.cause === 'rebalance-stuck')
  const { impairs = [] } = traitsOf(cause.cause)
  return (
    isStall &&
    !consequence.cause.startsWith('requests-') &&
    impairs.includes('availability') &&
    cause.subject.kind === 'broker'
  )
}
