// Explains why mirrored topics are read-only, and which of them need an operator.
import type { ClusterFinding } from '../cluster/quorum.ts'
import type { MirrorInventory } from './mirror-inventory.ts'

const NAMES_MAX = 10

type Topic = MirrorInventory['topics'][number]

/** Why a topic rejects writes, or null if it is writable. */
export function readOnlyReason(inventory: MirrorInventory, name: string): string | null {
  const topic = inventory.topics.find(each => each.name === name)
  if (topic === undefined || topic.state === 'promoted') return null
  const finding = stopCause(inventory, topic)
  if (finding !== null) return `${finding.problem}. ${finding.wayOut}`
  return `it is a copy that has not been promoted; see \`streambus mirror status ${topic.mirror}\``
}

/** The read-only topics that no mirror is copying, with one finding for each mirror and cause. */
export function stoppedTopicFindings(
  inventory: MirrorInventory,
  topics: readonly Topic[] = inventory.topics
): ClusterFinding[] {
  const stopped = topics.flatMap(topic => {
    const cause = stopCause(inventory, topic)
    return cause === null ? [] : { ...cause, name: topic.name }
  })
  return Array.from(
    Map.groupBy(stopped, ({ problem }) => problem),
    ([problem, group]) => ({
      problem: `${nameList(group.map(({ name }) => name).toSorted())}: read-only, because ${problem}`,
      wayOut: group[0]?.wayOut ?? ''
    })
  )
}

/** The findings that no mirror's status has, because this cluster lacks the topics' mirror. Null selects all names. */
export function orphanedTopicFindings(inventory: MirrorInventory, mirror: string | null = null): ClusterFinding[] {
  const topics = inventory.topics.filter(
    topic => isOrphaned(inventory, topic) && topic.mirror === (mirror ?? topic.mirror)
  )
  return stoppedTopicFindings(inventory, topics)
}

export function nameList(names: readonly string[]): string {
  const rest = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : ''
  return `${names.slice(0, NAMES_MAX).join(', ')}${rest}`
}

function isOrphaned({ mirrors }: MirrorInventory, topic: Topic): boolean {
  return !mirrors.some(({ name }) => name === topic.mirror)
}

function stopCause(inventory: MirrorInventory, topic: Topic): ClusterFinding | null {
  const { mirror, state } = topic
  if (state === 'promoted') return null
  if (state === 'demoted') {
    return {
      problem: `a switch or rejoin of mirror ${mirror} has not finished`,
      wayOut: `If it was interrupted, repeat \`streambus mirror switch ${mirror}\` or \`rejoin\` on the other cluster.`
    }
  }
  if (isOrphaned(inventory, topic)) {
    return {
      problem: `mirror ${mirror} was deleted`,
      wayOut: `Create it again to continue copying, or allow writes with \`streambus mirror promote ${mirror} --force\`.`
    }
  }
  if (state !== 'failed') return null
  return {
    problem: `the copy of mirror ${mirror} has failed and may differ from its source`,
    wayOut: `\`streambus mirror status ${mirror}\` shows the cause and the remedy.`
  }
}
