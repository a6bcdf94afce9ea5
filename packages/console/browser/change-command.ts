// The `streambus` command that has the same effect as a previewed change.
import type { Acl, AdminChange, ChangeOf } from '@streambus/admin/changes'
import { multilinePosixWord } from '@streambus/base/format'
import { commandPrefix, option, subcommand } from './command.ts'

const RESOURCE_OPTIONS: Readonly<Record<string, string>> = {
  TOPIC: '--topic',
  GROUP: '--group',
  TRANSACTIONAL_ID: '--transactional-id',
  SUBJECT: '--subject'
}

const QUOTA_OPTIONS: Readonly<Record<string, string>> = {
  producer_byte_rate: '--produce',
  consumer_byte_rate: '--fetch',
  request_percentage: '--requests',
  controller_mutation_rate: '--changes'
}

/** Null if the CLI has no such command, or the change contains NUL. `user` commands prompt for the password. */
export function changeCommand(change: AdminChange, bootstrap: string): string | null {
  const commands = subcommandsOf(change).map(words => `${commandPrefix(bootstrap)} ${words}`)
  const input = change.kind === 'register-schema' ? `printf %s ${multilinePosixWord(change.schema)} | ` : ''
  const hasNul = /(?<!\\)(?:\\\\)*\\u0000/.test(JSON.stringify(change))
  return commands.length === 0 || hasNul ? null : `${input}${commands.join(' && ')}`
}

function subcommandsOf(change: AdminChange): string[] {
  switch (change.kind) {
    case 'create-topic': {
      const { topic, partitions, replicationFactor, configs } = change
      const counts = [...option('--partitions', partitions), ...option('--replication-factor', replicationFactor)]
      return [subcommand('topic create', [topic], [...counts, ...configOptions(configs)])]
    }
    case 'alter-topic-configs':
      return [subcommand('topic alter', [change.topic], configOptions(change.configs))]
    case 'add-partitions':
      return [subcommand('topic alter', [change.topic], option('--partitions', change.partitions))]
    case 'delete-topic':
      return [subcommand('topic delete', [change.topic])]
    case 'undelete-topic': {
      const { topic, topicId, newName, replace } = change
      const naming = [...option('--as', newName === topic ? null : newName), ...(replace ? ['--replace', '--yes'] : [])]
      return [subcommand('topic undelete', [topic], [...option('--id', topicId), ...naming])]
    }
    case 'purge-topic':
      return [subcommand('topic purge', [change.topic], [...option('--id', change.topicId), '--yes'])]
    case 'delete-group':
      return [subcommand('group delete', [change.group])]
    case 'delete-offsets':
      return [subcommand('group delete-offsets', [change.group, change.topic])]
    case 'cancel-job':
    case 'retry-job':
    case 'resolve-dead-jobs':
    case 'pause-queue':
    case 'remove-schedule':
      return [queueCommand(change)]
    case 'create-acls':
      return aclCommands('acl add', change, change.operations, [])
    case 'delete-acl':
      return aclCommands('acl remove', change, [change.operation], ['--exact', '--yes'])
    case 'set-password':
      return [subcommand(change.isNew ? 'user add' : 'user set-password', [change.user])]
    case 'delete-user':
      return [subcommand('user delete', [change.user])]
    case 'set-quotas':
      return quotaCommands(change)
    case 'register-schema': {
      const references = change.references.flatMap(({ name, subject, version }) =>
        option('--reference', `${name}=${subject}:${version}`)
      )
      const type = option('--type', change.schemaType.toLowerCase())
      return [subcommand('schema register', [change.subject, '-'], [...type, ...references])]
    }
    case 'set-compatibility': {
      const { subject, level } = change
      const options = level === null ? ['--reset'] : option('--set', level)
      return [subcommand('schema compatibility', subject === null ? [] : [subject], options)]
    }
    case 'delete-schema':
      return [subcommand('schema delete', [change.subject], option('--number', change.version))]
    case 'reassign': {
      const { topics, replicationFactor, brokers } = change
      const placement = [...option('--replicas', replicationFactor), ...option('--brokers', brokers?.join() ?? null)]
      return [reassignCommand(topics, [...placement, '--yes'])]
    }
    case 'cancel-reassignment':
      return [reassignCommand(change.topics, ['--cancel'])]
    case 'set-balancing':
      return [subcommand(`cluster balance ${change.isEnabled ? 'resume' : 'pause'}`, [], [])]
    case 'set-throttle':
      return [subcommand('cluster reassign', [], option('--throttle', change.bytesPerSecond ?? 'none'))]
  }
}

function configOptions(configs: ChangeOf<'alter-topic-configs'>['configs']): string[] {
  return configs.flatMap(([name, value]) =>
    value === null ? option('--delete-config', name) : option('--config', `${name}=${value}`)
  )
}

function aclCommands(
  name: string,
  { resourceType, resourceName, patternType, principal, host, permission }: Omit<Acl, 'operation'>,
  operations: readonly string[],
  flags: readonly string[]
): string[] {
  const resourceOption = RESOURCE_OPTIONS[resourceType]
  const isCluster = resourceType === 'CLUSTER' && resourceName === 'kafka-cluster'
  if (resourceOption === undefined && !isCluster) return []
  const options = [
    ...(resourceOption === undefined ? ['--cluster'] : option(resourceOption, resourceName)),
    ...(patternType === 'PREFIXED' ? ['--prefix'] : []),
    ...(permission === 'DENY' ? ['--deny'] : []),
    ...option('--host', host === '*' ? null : host),
    ...flags
  ]
  const words = operations.map(operation => operation.toLowerCase().replaceAll('_', '-'))
  return [subcommand(name, [principal, ...words], options)]
}

/** `quota set` cannot remove a single quota, so the entity is cleared first. */
function quotaCommands({ entity: { user, clientId }, limits, removed = [] }: ChangeOf<'set-quotas'>): string[] {
  const entity = [
    ...(user === null ? ['--each-user'] : option('--user', user ?? null)),
    ...(clientId === null ? ['--each-client'] : option('--client-id', clientId ?? null))
  ]
  const values = limits.flatMap(([key, limit]) => option(QUOTA_OPTIONS[key] ?? key, limit))
  return [
    ...(removed.length > 0 ? [subcommand('quota remove', [], entity)] : []),
    ...(values.length > 0 ? [subcommand('quota set', [], [...entity, ...values])] : [])
  ]
}

function reassignCommand(topics: readonly string[], options: readonly string[]): string {
  return subcommand('cluster reassign', topics, topics.length === 0 ? ['--all', ...options] : options)
}

type QueueChangeKind = 'cancel-job' | 'retry-job' | 'resolve-dead-jobs' | 'pause-queue' | 'remove-schedule'

function queueCommand(change: Extract<AdminChange, { readonly kind: QueueChangeKind }>): string {
  const { kind, group } = change
  if (kind === 'pause-queue') return subcommand(change.isPaused ? 'queues pause' : 'queues resume', [group])
  const topic = option('--topic', change.topic)
  if (kind === 'remove-schedule') return subcommand('queues unschedule', [group, change.schedule], topic)
  if (kind !== 'resolve-dead-jobs')
    return subcommand(kind === 'cancel-job' ? 'queues cancel' : 'queues retry', [group, change.job], topic)
  const { action, jobs } = change
  return subcommand(`queues ${action}`, [group, ...(jobs ?? [])], jobs === null ? [...topic, '--all'] : topic)
}
