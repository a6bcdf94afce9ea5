// The named mutants of what a mirror copies besides records.
import type { NamedMutant } from './mutant.ts'

export const MIRROR_RESOURCE_MUTANTS: readonly NamedMutant[] = [
  {
    id: 'mg1',
    name: 'a group moves while it has members at the source',
    file: 'mirror/groups/blockers.ts',
    within: 'sourceBlocker',
    text: "state === 'active'",
    replacement: 'false',
    mirror: ['groups']
  },
  {
    id: 'mg2',
    name: 'a rejoin keeps group offsets beyond its truncation',
    file: 'mirror/reverse/group-offsets.ts',
    within: 'loweredOffsets',
    text: 'consumedOffset > endOffset',
    replacement: 'false',
    mirror: ['standby', 'forced', 'reversal', 'groups']
  },
  {
    id: 'mg3',
    name: 'a denied group stops all imports',
    file: 'mirror/groups/source-groups.ts',
    within: 'readGroups',
    text: '!isDenied(error)',
    replacement: 'true',
    mirror: ['authorizer', 'denials', 'standby']
  },
  {
    id: 'mg4',
    name: 'a group moves without its offsets in a denied topic',
    file: 'mirror/groups/mover.ts',
    within: '#importFinal',
    text: 'denial !== null',
    replacement: 'false',
    mirror: ['authorizer', 'denials']
  },
  {
    id: 'mg5',
    name: 'a moved group gets no offsets in a topic that is mirrored later',
    file: 'mirror/groups/mover.ts',
    within: 'sourceState',
    text: 'image.topicByName(name)?.mirror?.link !== link.name',
    replacement: 'false',
    mirror: ['later-topic']
  },
  {
    id: 'mg6',
    name: 'an unchanged imported offset expires',
    file: 'mirror/groups/local-groups.ts',
    within: 'isStored',
    text: 'stored.commitMs >= sinceMs',
    replacement: 'true',
    mirror: ['offset-expiry']
  },
  {
    id: 'mg7',
    name: 'only the first batch of deferred offsets is imported',
    file: 'mirror/groups/importer.ts',
    within: 'import',
    text: 'earlier ??= last?.deferred',
    replacement: 'earlier = last?.deferred',
    mirror: ['many-offsets']
  },
  {
    id: 'mg8',
    name: 'a queue moves although completed jobs would run again',
    file: 'mirror/groups/blockers.ts',
    within: 'sourceBlocker',
    text: 'count === 0',
    replacement: 'true',
    mirror: ['queues']
  },
  {
    id: 'mg9',
    name: "new jobs hide a queue's completed jobs",
    file: 'mirror/groups/share-offsets.ts',
    within: 'completedCount',
    text: 'each.completedCount ?? 0',
    replacement: '0',
    mirror: ['queues']
  },
  {
    id: 'mg10',
    name: 'a schedule blocks no promotion',
    file: 'mirror/groups/blockers.ts',
    within: 'scheduleBlockers',
    text: 'schedules.length === 0',
    replacement: 'true',
    mirror: ['queues']
  },
  {
    id: 'mg30',
    name: 'a standby switches before it has the latest state of a queue',
    file: 'mirror/groups/queue-importer.ts',
    within: '#sourceSections',
    text: 'names.size === 0',
    replacement: 'true',
    mirror: ['queues', 'standby']
  },
  {
    id: 'mg31',
    name: "a standby imports only a queue's start offsets",
    file: 'mirror/groups/queue-importer.ts',
    within: 'startingAt',
    text: 'offset >= progress.nextOffset',
    replacement: 'true',
    mirror: ['queues', 'standby']
  },
  {
    id: 'mg11',
    name: "a failover keeps the offsets of a group with a former primary's members",
    file: 'mirror/groups/local-groups.ts',
    within: 'followedTopics',
    text: 'isFailingOver(image.topicByName(topic))',
    replacement: 'false',
    mirror: ['standby', 'forced', 'reversal', 'dead-members']
  },
  {
    id: 'mg12',
    name: "a local schema takes the source's next id",
    file: 'http/schema-registry/mirrored-schemas.ts',
    within: 'handleWithMirrors',
    text: 'links.length > 0',
    replacement: 'false',
    mirror: ['schemas']
  },
  {
    id: 'mg13',
    name: "a new primary assigns the old primary's last schema ids",
    file: 'http/schema-registry/mirrored-schemas.ts',
    within: 'handleWithMirrors',
    text: 'image?.mirrors.wasStandby === true',
    replacement: 'false',
    mirror: ['standby', 'forced', 'reversal', 'schemas']
  },
  {
    id: 'mg14',
    name: 'the lookup of an unknown schema id imports nothing',
    file: 'http/schema-registry/mirrored-schemas.ts',
    within: 'handleWithMirrors',
    text: 'copying.length === 0',
    replacement: 'true',
    mirror: ['schemas']
  },
  {
    id: 'mg15',
    name: 'a paused mirror reports an uncopied schema as not found',
    file: 'http/schema-registry/mirrored-schemas.ts',
    within: 'handleWithMirrors',
    text: '!link.isPromoted',
    replacement: '!link.isPromoted && !link.isPaused',
    mirror: ['schemas', 'pause']
  },
  {
    id: 'mg16',
    name: 'denied schemas count as skipped',
    file: 'mirror/link/schemas.ts',
    within: '#copy',
    text: "'denied'",
    replacement: "'skipped'",
    mirror: ['schemas', 'authorizer', 'denials']
  },
  {
    id: 'mg17',
    name: 'an interrupted import leaves its subject in IMPORT mode',
    file: 'mirror/link/schema-import.ts',
    within: 'importSchemas',
    text: 'await change(subject, () => importVersion(target, version))',
    replacement: 'await change(subject, () => registerVersion(target, subject, version))',
    mirror: ['schemas', 'forced', 'crashes']
  },
  {
    id: 'mg18',
    name: "a copied ACL grants access to the target's own topic",
    file: 'mirror/link/access.ts',
    within: 'copyAcls',
    text: 'exposed !== undefined',
    replacement: 'false',
    mirror: ['authorizer']
  },
  {
    id: 'mg19',
    name: 'a revocation after a failover does not reach the old primary',
    file: 'mirror/reverse/reverser.ts',
    within: '#inheritance',
    text: 'name === link.name',
    replacement: 'false',
    mirror: ['standby', 'forced', 'reversal', 'authorizer']
  },
  {
    id: 'mg20',
    name: "a group's offset is imported before its records",
    file: 'mirror/groups/importer.ts',
    within: '#isCopied',
    text: 'offset <= (ends.get(keyOf(topic.id, partition)) ?? -1)',
    replacement: 'true',
    mirror: ['group-ahead']
  },
  {
    id: 'mg21',
    name: 'a group moves while an open transaction has offsets for it',
    file: 'mirror/groups/blockers.ts',
    within: 'sourceBlocker',
    text: "state === 'committing'",
    replacement: 'false',
    mirror: ['stragglers']
  },
  {
    id: 'mg22',
    name: 'OffsetFetch moves a group',
    file: 'mirror/groups/mover.ts',
    within: 'move',
    text: "cause === 'fetch'",
    replacement: 'false',
    mirror: ['stragglers']
  },
  {
    id: 'mg23',
    name: 'a setting that the source has deleted stays on the copy',
    file: 'mirror/link/topic-settings.ts',
    within: 'settingRecords',
    text: '!followsSource(key)',
    replacement: 'true',
    mirror: ['growth']
  },
  {
    id: 'mg24',
    name: 'a group that consumes at the source does not block a promotion',
    file: 'mirror/promotion/steps.ts',
    within: 'check',
    text: '{ ...result, blockers, ends }',
    replacement: '{ ...result, blockers: blockers.filter(each => !groupProblems.includes(each)), ends }',
    mirror: ['stragglers']
  },
  {
    id: 'mg25',
    name: 'a wildcard ACL is copied without its exceptions',
    file: 'mirror/link/access.ts',
    within: 'relevanceFilter',
    text: 'isException(rule)',
    replacement: 'false',
    mirror: ['standby', 'authorizer']
  },
  {
    id: 'mg26',
    name: 'a standby is promoted without a topic that its user may not describe',
    file: 'mirror/link/links.ts',
    within: 'synchronize',
    text: 'task === TOPICS',
    replacement: 'false',
    mirror: ['standby', 'authorizer', 'denials']
  },
  {
    id: 'mg27',
    name: "a standby lacks a wildcard ACL's exceptions for groups that it does not select",
    file: 'mirror/link/access.ts',
    within: 'relevanceFilter',
    text: 'isException(rule)',
    replacement: "rule.resourceType === 'TOPIC' && isException(rule)",
    mirror: ['standby', 'authorizer']
  },
  {
    id: 'mg28',
    name: 'a switch completes although the reverse mirror may not read a topic',
    file: 'mirror/reverse/reverser.ts',
    within: '#runOnPrimary',
    text: '[...findings, ...denied]',
    replacement: 'findings',
    mirror: ['standby', 'reversal', 'authorizer', 'denials']
  },
  {
    id: 'mg29',
    name: 'a standby is promoted without a topic whose ACL is granted during the checks',
    file: 'mirror/link/checks.ts',
    within: 'copyAllTopics',
    text: 'return [...findings, ...missing.filter(name => !seen.has(name)).map(hiddenTopic)]',
    replacement: "return [...findings, ...(await checkCuts(pass)).filter(({ resource }) => resource === 'topic')]",
    mirror: ['standby', 'authorizer', 'denials']
  },
  {
    id: 'mg32',
    name: 'a new mirror keeps the revoked ACLs that a deleted one has copied',
    file: 'mirror/link/definition.ts',
    within: 'withInheritedCopies',
    text: 'predecessors.length === 0',
    replacement: 'true',
    mirror: ['authorizer', 'redefine']
  }
]
