// Describes each API for error injection: where its topics are, and which response lists mirror request lists.
import type { ApiName } from '../../faults/api-names.ts'

/** A decoded message, or a structure in one. */
export type Struct = Readonly<Record<string, unknown>>

export interface ApiShape {
  /** Maps each list of the response to the request's list whose entries it mirrors. */
  readonly lists?: Readonly<Record<string, string | ((request: Struct) => readonly unknown[])>>
  /** The path of field names to the request's list of topics. */
  readonly topics?: readonly string[]
  /** The path of field names to the response's list of topics. Default: `topics`. */
  readonly results?: readonly string[]
  /** Whether the request has one `topic` field instead of a list. */
  readonly hasSingleTopic?: boolean
}

const TOPIC_RESOURCE = 2

const listOf = (struct: Struct, name: string): readonly Struct[] => (struct[name] ?? []) as readonly Struct[]

function byTopic(request: string, response: string, partitions?: ApiShape['lists']): ApiShape {
  return { lists: { [response]: request, ...partitions }, topics: [request], results: [response] }
}

const TOPICS_SHAPE = byTopic('topics', 'topics', { partitions: 'partitions' })
const RESPONSES_SHAPE = byTopic('topics', 'responses', { partitions: 'partitions' })
const PARTITION_INDEXES = byTopic('topics', 'topics', { partitions: 'partitionIndexes' })

/** An API without an entry has one error code for the whole response. */
const SHAPES: { readonly [Api in ApiName]?: ApiShape | ((version: number) => ApiShape) } = {
  Produce: byTopic('topicData', 'responses', { partitionResponses: 'partitionData' }),
  Fetch: RESPONSES_SHAPE,
  ListOffsets: TOPICS_SHAPE,
  Metadata: byTopic('topics', 'topics'),
  OffsetCommit: TOPICS_SHAPE,
  OffsetFetch: version =>
    version < 8
      ? PARTITION_INDEXES
      : { lists: { groups: 'groups', ...PARTITION_INDEXES.lists }, topics: ['groups', 'topics'] },
  FindCoordinator: { lists: { coordinators: 'coordinatorKeys' } },
  DescribeGroups: { lists: { groups: 'groups' } },
  CreateTopics: byTopic('topics', 'topics'),
  DeleteTopics: version => byTopic(version < 6 ? 'topicNames' : 'topics', 'responses'),
  DeleteRecords: TOPICS_SHAPE,
  OffsetForLeaderEpoch: TOPICS_SHAPE,
  AddPartitionsToTxn: byTopic('v3AndBelowTopics', 'resultsByTopicV3AndBelow', { resultsByPartition: 'partitions' }),
  WriteTxnMarkers: { lists: { markers: 'markers', ...PARTITION_INDEXES.lists }, topics: ['markers', 'topics'] },
  TxnOffsetCommit: TOPICS_SHAPE,
  AlterUserScramCredentials: {
    lists: {
      results: request => {
        const changes = [...listOf(request, 'deletions'), ...listOf(request, 'upsertions')]
        return [...new Set(changes.map(change => change['name']))]
      }
    }
  },
  CreateAcls: { lists: { results: 'creations' } },
  DeleteAcls: { lists: { filterResults: 'filters' } },
  DescribeConfigs: byTopic('resources', 'results'),
  AlterConfigs: byTopic('resources', 'responses'),
  IncrementalAlterConfigs: byTopic('resources', 'responses'),
  AlterReplicaLogDirs: {
    lists: {
      results: request => listOf(request, 'dirs').flatMap(directory => listOf(directory, 'topics')),
      partitions: 'partitions'
    },
    topics: ['dirs', 'topics'],
    results: ['results']
  },
  // Before version 3 there is no top-level error code, so add one log directory entry to carry the error.
  DescribeLogDirs: { lists: { results: () => [{}] } },
  CreatePartitions: byTopic('topics', 'results'),
  DeleteGroups: { lists: { results: 'groupsNames' } },
  ElectLeaders: byTopic('topicPartitions', 'replicaElectionResults', { partitionResult: 'partitions' }),
  AlterPartitionReassignments: RESPONSES_SHAPE,
  OffsetDelete: TOPICS_SHAPE,
  AlterClientQuotas: { lists: { entries: 'entries' } },
  DescribeProducers: PARTITION_INDEXES,
  DescribeTransactions: { lists: { transactionStates: 'transactionalIds' } },
  ConsumerGroupDescribe: { lists: { groups: 'groupIds' } },
  DescribeTopicPartitions: byTopic('topics', 'topics'),
  ShareGroupDescribe: { lists: { groups: 'groupIds' } },
  ShareFetch: RESPONSES_SHAPE,
  ShareAcknowledge: RESPONSES_SHAPE,
  DescribeShareGroupOffsets: { lists: { groups: 'groups', ...TOPICS_SHAPE.lists }, topics: ['groups', 'topics'] },
  AlterShareGroupOffsets: RESPONSES_SHAPE,
  DeleteShareGroupOffsets: byTopic('topics', 'responses'),
  AddJobs: { hasSingleTopic: true },
  ControlJob: { hasSingleTopic: true },
  CountJobs: { hasSingleTopic: true },
  ListJobs: { hasSingleTopic: true },
  ResolveDeadJobs: { hasSingleTopic: true },
  AlterSchedule: { hasSingleTopic: true }
}

const DEFAULT_SHAPE: ApiShape = {}

export function shapeOf(api: string, version: number): ApiShape {
  const shape = SHAPES[api as ApiName] ?? DEFAULT_SHAPE
  return typeof shape === 'function' ? shape(version) : shape
}

export function namesTopics(api: ApiName): boolean {
  const { topics, hasSingleTopic = false } = shapeOf(api, 0)
  return hasSingleTopic || topics !== undefined
}

/** Resolves a topic id; undefined if no topic has it. */
export type TopicNameResolver = (topicId: string) => string | undefined

/** The topic of an entry in a request's list of topics; undefined for an unknown id or another kind of resource. */
export function topicOf(entry: unknown, names: TopicNameResolver): string | undefined {
  if (typeof entry === 'string') return entry
  const { name, topic, topicName, topicId, resourceType, resourceName } = entry as Readonly<
    Record<string, string | undefined>
  >
  if (resourceType !== undefined) return Number(resourceType) === TOPIC_RESOURCE ? resourceName : undefined
  return name || topic || topicName || (topicId === undefined ? undefined : names(topicId))
}

/** The entries of the innermost list of `path`. */
export function entriesAt(struct: Struct, path: readonly string[] = []): readonly unknown[] {
  const [name] = path
  if (name === undefined) return []
  const list = listOf(struct, name)
  return path.length === 1 ? list : list.flatMap(entry => entriesAt(entry, path.slice(1)))
}

/** Copies `struct`, and filters its list at `path` with `keep`. */
export function filterAt(struct: Struct, path: readonly string[], keep: (entry: unknown) => boolean): Struct {
  const [name = '', ...innerPath] = path
  if (struct[name] === null) return struct
  const list = listOf(struct, name)
  return {
    ...struct,
    [name]: innerPath.length === 0 ? list.filter(keep) : list.map(entry => filterAt(entry, innerPath, keep))
  }
}

/** Copies `first`, and appends the entries of `second` to its list at `path`. The outer lists must correspond. */
export function concatAt(first: Struct, second: Struct, path: readonly string[]): Struct {
  const [name = '', ...innerPath] = path
  const firstEntries = listOf(first, name)
  const secondEntries = listOf(second, name)
  if (innerPath.length === 0) return { ...first, [name]: [...firstEntries, ...secondEntries] }
  return {
    ...first,
    [name]: firstEntries.map((entry, index) => concatAt(entry, secondEntries[index] ?? {}, innerPath))
  }
}
