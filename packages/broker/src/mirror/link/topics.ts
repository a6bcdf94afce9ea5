// Creates the source's topics and partitions in this cluster, and copies their settings.
import { isInternalAtSource, readConfigs, viaAnyBroker } from '@streambus/admin'
import { isAuthorized } from '@streambus/admin/acl'
import { Errors, metadataApi, ZERO_UUID } from '@streambus/protocol'
import type { ClusterClient, TopicMetadata } from '@streambus/wire-client'
import type { NewTopic } from '../../controller/controller.ts'
import { isReadOnly } from '../../metadata/mirror-table.ts'
import { copyMatcher } from '../../metadata/mirrored-names.ts'
import type { MetadataRecord, TopicImage } from '../../metadata/records.ts'
import type { MirrorLink, TopicMirror } from '../../rpc/mirror/link-shapes.ts'
import { type CopyResult, commit, copyResult, errorText, isDenied, missingAcl, type Pass } from './copy-result.ts'
import { copiedSettings, settingRecords } from './topic-settings.ts'

/** Topics are created in batches, because a command blocks the controller's event loop while it plans them. */
const TOPICS_PER_COMMAND = 100
/** The first version of Metadata with authorized operations. */
const OPERATIONS_SINCE = 8

export type SourceTopic = TopicMetadata & { readonly name: string }
type ConfiguredTopic = SourceTopic & { readonly configs: ReadonlyMap<string, string> }

/** Returns a function that says whether the mirror's patterns select a topic name. Throws PatternError. */
export function topicSelector(
  link: Pick<MirrorLink, 'topics' | 'excludedTopics' | 'releasedTopics' | 'isStandby'>
): (name: string) => boolean {
  const matches = copyMatcher(link)
  return name => !isInternalAtSource(name, link) && matches(name)
}

/** The source's topics that the mirror's user may describe, without internal ones. */
export async function readSourceTopics({ context, link }: Pass): Promise<SourceTopic[]> {
  const { source } = context
  return (await describeTopics(source(link), null)).filter(
    (each): each is SourceTopic => each.name !== null && !each.isInternal && each.partitions.length > 0
  )
}

/** With the operations that the mirror's user is allowed, if the source can report them. */
function describeTopics(source: ClusterClient, names: readonly string[] | null): Promise<readonly TopicMetadata[]> {
  return source.retry(async () => {
    const connection = await source.any()
    const { topics } = await connection.send(metadataApi, {
      topics: names?.map(name => ({ name })) ?? null,
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: connection.requireVersion(metadataApi) >= OPERATIONS_SINCE
    })
    return topics
  })
}

/** Returns a finding for each topic of the source that is selected or already mirrored. */
export async function copyTopics(pass: Pass): Promise<CopyResult[]> {
  const { link } = pass
  const { image } = pass.context
  const isSelected = topicSelector(link)
  const findings: CopyResult[] = []
  const missing: SourceTopic[] = []
  const unidentified: SourceTopic[] = []
  for (const topic of await readSourceTopics(pass)) {
    const local = image.topicByName(topic.name)
    const isMirrored = local?.mirror?.link === link.name && isReadOnly(local)
    if (!isMirrored && !isSelected(topic.name)) continue
    if (local === undefined) missing.push(topic)
    else if (lacksId(pass, topic)) unidentified.push(topic)
    else findings.push(await followTopic(pass, topic, local))
  }
  if (unidentified.length > 0) await commit(pass, () => unidentified.flatMap(topic => idRecords(pass, topic)))
  findings.push(...unidentified.map(copied))
  if (findings.length + missing.length === 0)
    return [
      copyResult('topic', '', 'skipped', "no topic matches yet, or the mirror's user lacks Describe on those that do")
    ]
  return [...findings, ...(await createTopics(pass, missing))]
}

/** Whether the topic was copied before an upgrade of the source gave it an id. */
function lacksId(pass: Pass, topic: SourceTopic): boolean {
  return idRecords(pass, topic).length > 0
}

/**
 * Stores the id that an upgrade has given the source's topic. The topic may also have been re-created, but the copy
 * detects that: it compares its last batch with the source's before it continues.
 */
function idRecords({ context, link }: Pass, { name, topicId: sourceTopicId }: SourceTopic): MetadataRecord[] {
  const { id: topicId = '', mirror } = context.image.topicByName(name) ?? {}
  if (mirror?.link !== link.name || mirror.sourceTopicId !== ZERO_UUID || sourceTopicId === ZERO_UUID) return []
  return [{ type: 'mirror-topic', topicId, mirror: { ...mirror, sourceTopicId } }]
}

/** Creates the mirrored topics that can be copied, and returns a finding for each of `topics`. */
async function createTopics(pass: Pass, topics: readonly SourceTopic[]): Promise<CopyResult[]> {
  const findings: CopyResult[] = []
  const configured = await readCopyable(pass, topics, findings)
  for (let start = 0; start < configured.length; start += TOPICS_PER_COMMAND) {
    const batch = configured.slice(start, start + TOPICS_PER_COMMAND)
    const newTopics = batch.map(topic => newTopicOf(pass, topic))
    const results = await pass.context.controller.createTopics(newTopics, { validateOnly: pass.isDryRun })
    const isStillSelected = topicSelector(
      (!pass.isDryRun && pass.context.image.mirrors.links.get(pass.link.name)) || pass.link
    )
    for (const [i, result] of results.entries()) {
      const topic = batch[i] as SourceTopic
      // A concurrent pass may have created the topic.
      if ('topic' in result || copyOf(pass, topic) !== undefined) findings.push(copied(topic))
      else if (isStillSelected(topic.name))
        findings.push(copyResult('topic', topic.name, 'failed', `cannot create ${topic.name}: ${result.errorMessage}`))
    }
  }
  return findings
}

function newTopicOf({ link, isDryRun }: Pass, { name, topicId, partitions, configs }: ConfiguredTopic): NewTopic {
  const mirror: TopicMirror = {
    link: link.name,
    sourceTopicId: topicId,
    state: 'mirroring',
    failure: null,
    promotion: null
  }
  const layout = { partitionCount: partitions.length, replicationFactor: link.replicationFactor ?? -1 }
  return { name, ...layout, assignments: null, configs, ...(!isDryRun && { mirror }) }
}

/** Adds the source's new partitions to a topic that exists here, if it is a copy. */
async function followTopic(pass: Pass, topic: SourceTopic, { mirror, partitions }: TopicImage): Promise<CopyResult> {
  const { name } = topic
  if (mirror?.state === 'promoted' && mirror.sourceTopicId === topic.topicId)
    return copyResult('topic', name, 'skipped', 'it has been promoted')
  if (mirror?.link !== pass.link.name || mirror.state === 'promoted') {
    const owner = mirror === undefined || mirror.state === 'promoted' ? '' : ` and belongs to mirror ${mirror.link}`
    return copyResult(
      'topic',
      name,
      'failed',
      `${name} exists in this cluster${owner}: delete it, or use --exclude-topics`
    )
  }
  if (mirror.state !== 'mirroring') return copyResult('topic', name, 'skipped', `its state is ${mirror.state}`)
  if (mirror.sourceTopicId !== topic.topicId)
    return copyResult('topic', name, 'skipped', 'the source has re-created it')
  const partitionCount = topic.partitions.length
  if (partitionCount <= partitions.length) return obstacleOf(topic) ?? copied(topic)
  return commit(pass, () => {
    if (partitionCount <= (copyOf(pass, topic)?.partitions.length ?? partitionCount)) return []
    const plan = pass.context.controller.planPartitions({ name, partitionCount, assignments: null })
    return 'records' in plan ? plan.records : plan
  }).then(
    () => copied(topic),
    (error: unknown) => copyResult('topic', name, 'failed', `cannot add partitions to ${name}: ${errorText(error)}`)
  )
}

/** Applies the source's current settings to the topics that are being copied. */
export async function copySettings(pass: Pass): Promise<CopyResult[]> {
  const findings: CopyResult[] = []
  const mirrored = (await readSourceTopics(pass)).filter(topic => copyOf(pass, topic) !== undefined)
  const plan = (topic: ConfiguredTopic): MetadataRecord[] | string => {
    const local = copyOf(pass, topic)
    return local === undefined ? [] : settingRecords(local, topic.configs, pass.context.settings())
  }
  const changed: ConfiguredTopic[] = []
  for (const topic of await readSettings(pass, mirrored, findings)) {
    const records = plan(topic)
    if (typeof records === 'string')
      findings.push(
        copyResult('setting', topic.name, 'failed', `cannot copy the settings of ${topic.name}: ${records}`)
      )
    else if (records.length > 0) changed.push(topic)
  }
  if (changed.length > 0)
    await commit(pass, () => changed.map(plan).flatMap(each => (typeof each === 'string' ? [] : each)))
  return findings
}

/** Returns the topics whose records and settings the mirror can read, and adds a finding for each other one. */
export async function readCopyable(
  pass: Pass,
  topics: readonly SourceTopic[],
  findings: CopyResult[]
): Promise<ConfiguredTopic[]> {
  for (const topic of topics) {
    const obstacle = obstacleOf(topic)
    if (obstacle !== null) findings.push(obstacle)
  }
  return readSettings(
    pass,
    topics.filter(topic => obstacleOf(topic) === null),
    findings
  )
}

async function readSettings(
  pass: Pass,
  topics: readonly SourceTopic[],
  findings: CopyResult[]
): Promise<ConfiguredTopic[]> {
  if (topics.length === 0) return []
  const errors = new Map<string, Error>()
  const names = topics.map(({ name }) => name)
  const settings = await readConfigs(viaAnyBroker(pass.context.source(pass.link)), 'topic', names, (name, error) =>
    errors.set(name, error)
  )
  // DescribeConfigs has no topic ids. The retention of a re-created topic must not apply to the copy of the former one.
  const currentIds = new Map((await readSourceTopics(pass)).map(({ name, topicId }) => [name, topicId]))
  return topics
    .filter(({ name, topicId }) => currentIds.get(name) === topicId)
    .flatMap(topic => {
      const { name } = topic
      const source = settings.get(name)
      if (source === undefined) {
        const error = errors.get(name)
        if (isDenied(error))
          findings.push(copyResult('setting', name, 'denied', missingAcl('DescribeConfigs', `topic ${name}`)))
        else findings.push(copyResult('setting', name, 'failed', errorText(error)))
        return []
      }
      const { configs, skipped } = copiedSettings(source, pass.context.settings(), pass.context.image.protocolVersion)
      for (const reason of skipped) findings.push(copyResult('setting', name, 'skipped', reason))
      return [{ ...topic, configs }]
    })
}

/** Returns a finding for each of the source's named topics that the mirror's user lacks an ACL to copy. */
export async function deniedTopics(source: ClusterClient, names: readonly string[]): Promise<CopyResult[]> {
  return (await describeTopics(source, names)).flatMap(topic => {
    const name = topic.name ?? ''
    if (topic.errorCode === Errors.TOPIC_AUTHORIZATION_FAILED.code) return hiddenTopic(name)
    return topic.errorCode === Errors.NONE.code ? (obstacleOf({ ...topic, name }) ?? []) : []
  })
}

/** The finding for a topic that the mirror's user may not describe. */
export function hiddenTopic(name: string): CopyResult {
  return copyResult('topic', name, 'denied', missingAcl('Read and DescribeConfigs', `topic ${name}`))
}

function obstacleOf({ name, topicAuthorizedOperations: operations }: SourceTopic): CopyResult | null {
  const missing = [
    ...(isAuthorized(operations, 'READ') ? [] : ['Read']),
    ...(isAuthorized(operations, 'DESCRIBE_CONFIGS') ? [] : ['DescribeConfigs'])
  ]
  return missing.length === 0
    ? null
    : copyResult('topic', name, 'denied', missingAcl(missing.join(' and '), `topic ${name}`))
}

/** The topic into which the mirror is copying the source's topic. */
function copyOf({ context, link }: Pass, { name, topicId }: SourceTopic): TopicImage | undefined {
  const { image } = context
  const local = image.topicByName(name)
  const mirror = local?.mirror
  return mirror?.link === link.name && mirror.sourceTopicId === topicId && mirror.state === 'mirroring'
    ? local
    : undefined
}

function copied({ name, partitions: { length } }: SourceTopic): CopyResult {
  return copyResult('topic', name, 'copied', length === 1 ? '1 partition' : `${length} partitions`)
}
