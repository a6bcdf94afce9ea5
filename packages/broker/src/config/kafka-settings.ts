// Lists the settings of Apache Kafka 3.9 to 4.3 that this broker lacks, and those that it must reject rather than
// ignore. Users often reuse their `server.properties`.
import { listenerSetting, splitPrefix } from './listener-settings.ts'

/** Setting names by their Kafka type. Their values are shown and logged, so never list a secret here. */
const NAMES_BY_TYPE = {
  boolean: `
    auto.include.jmx.reporter broker.id.generation.enable controlled.shutdown.enable
    controller.quorum.auto.join.enable eligible.leader.replicas.enable follower.fetch.last.tiered.offset.enable
    group.coordinator.new.enable group.share.enable log.message.downconversion.enable
    transaction.partition.verification.enable transaction.two.phase.commit.enable unstable.api.versions.enable
    unstable.feature.versions.enable ssl.allow.dn.changes ssl.allow.san.changes`,
  string: `
    control.plane.listener.name group.share.persister.class.name inter.broker.listener.name
    inter.broker.protocol.version log.message.format.version max.connections.per.ip.overrides metadata.log.dir
    metrics.recording.level remote.log.metadata.manager.class.name remote.log.metadata.manager.class.path
    remote.log.metadata.manager.impl.prefix remote.log.metadata.manager.listener.name
    remote.log.storage.manager.class.name remote.log.storage.manager.class.path remote.log.storage.manager.impl.prefix
    replica.selector.class security.inter.broker.protocol security.providers ssl.endpoint.identification.algorithm
    ssl.keymanager.algorithm ssl.protocol ssl.provider ssl.secure.random.implementation ssl.trustmanager.algorithm
    sasl.kerberos.kinit.cmd`,
  short: `
    group.share.max.groups offsets.commit.required.acks share.coordinator.state.topic.min.isr
    share.coordinator.state.topic.replication.factor sasl.login.refresh.buffer.seconds
    sasl.login.refresh.min.period.seconds`,
  int: `
    add.partitions.to.txn.retry.backoff.max.ms add.partitions.to.txn.retry.backoff.ms
    alter.log.dirs.replication.quota.window.num alter.log.dirs.replication.quota.window.size.seconds
    background.threads broker.heartbeat.interval.ms
    controlled.shutdown.max.retries controller.quorum.append.linger.ms
    controller.quorum.election.backoff.max.ms controller.quorum.election.timeout.ms controller.quorum.fetch.max.bytes
    controller.quorum.fetch.snapshot.max.bytes controller.quorum.fetch.timeout.ms controller.quorum.request.timeout.ms
    controller.quorum.retry.backoff.ms controller.quota.window.num controller.quota.window.size.seconds
    controller.socket.timeout.ms delete.records.purgatory.purge.interval.requests
    fetch.purgatory.purge.interval.requests group.consumer.max.assignment.interval.ms
    group.consumer.min.assignment.interval.ms
    group.consumer.regex.refresh.interval.ms group.coordinator.append.linger.ms group.coordinator.background.threads
    group.coordinator.cached.buffer.max.bytes group.coordinator.threads group.share.assignment.interval.ms
    group.share.initialize.retry.interval.ms group.share.max.assignment.interval.ms
    group.share.min.assignment.interval.ms group.streams.assignment.interval.ms group.streams.heartbeat.interval.ms
    group.streams.initial.rebalance.delay.ms group.streams.max.assignment.interval.ms
    group.streams.max.heartbeat.interval.ms group.streams.max.session.timeout.ms group.streams.max.size
    group.streams.max.standby.replicas group.streams.min.assignment.interval.ms
    group.streams.min.heartbeat.interval.ms group.streams.min.session.timeout.ms group.streams.num.standby.replicas
    group.streams.session.timeout.ms initial.broker.registration.timeout.ms internal.metadata.log.segment.bytes
    internal.metadata.max.batch.size.in.bytes kafka.metrics.polling.interval.secs
    leader.imbalance.per.broker.percentage log.cleaner.threads log.flush.start.offset.checkpoint.interval.ms
    max.connection.creation.rate max.request.partition.size.limit metadata.log.segment.bytes
    metadata.log.segment.min.bytes metadata.max.idle.interval.ms metrics.num.samples num.io.threads
    num.network.threads num.recovery.threads.per.data.dir num.replica.alter.log.dirs.threads num.replica.fetchers
    offsets.load.buffer.size offsets.topic.compression.codec producer.id.expiration.check.interval.ms
    producer.purgatory.purge.interval.requests quota.window.num quota.window.size.seconds
    remote.log.manager.copier.thread.pool.size remote.log.manager.copy.quota.window.num
    remote.log.manager.copy.quota.window.size.seconds remote.log.manager.expiration.thread.pool.size
    remote.log.manager.fetch.quota.window.num remote.log.manager.fetch.quota.window.size.seconds
    remote.log.manager.follower.thread.pool.size remote.log.manager.thread.pool.size
    remote.log.metadata.custom.metadata.max.bytes remote.log.reader.max.pending.tasks remote.log.reader.threads
    replica.fetch.backoff.ms replica.fetch.max.bytes replica.fetch.min.bytes replica.fetch.response.max.bytes
    replica.fetch.wait.max.ms replica.socket.receive.buffer.bytes replica.socket.timeout.ms
    replication.quota.window.num replication.quota.window.size.seconds request.timeout.ms reserved.broker.max.id
    share.coordinator.append.linger.ms share.coordinator.cached.buffer.max.bytes
    share.coordinator.cold.partition.snapshot.interval.ms share.coordinator.load.buffer.size
    share.coordinator.snapshot.update.records.per.snapshot share.coordinator.state.topic.compression.codec
    share.coordinator.state.topic.num.partitions share.coordinator.state.topic.prune.interval.ms
    share.coordinator.state.topic.segment.bytes share.coordinator.threads share.coordinator.write.timeout.ms
    share.fetch.purgatory.purge.interval.requests socket.listen.backlog.size socket.receive.buffer.bytes
    socket.send.buffer.bytes telemetry.max.bytes transaction.abort.timed.out.transaction.cleanup.interval.ms
 transaction.state.log.load.buffer.size
    transaction.state.log.min.isr sasl.login.connect.timeout.ms sasl.login.read.timeout.ms
`,
  long: `
    controlled.shutdown.retry.backoff.ms controller.performance.always.log.threshold.ms
    controller.performance.sample.period.ms internal.metadata.delete.delay.millis
    log.dir.failure.timeout.ms log.flush.scheduler.interval.ms
    log.initial.task.delay.ms log.message.timestamp.difference.max.ms
    metadata.log.max.record.bytes.between.snapshots metadata.log.max.snapshot.interval.ms metadata.log.segment.ms
    metadata.max.retention.bytes metadata.max.retention.ms metrics.sample.window.ms
    remote.log.index.file.cache.total.size.bytes remote.log.index.file.cache.ttl.ms
    remote.log.manager.task.retry.backoff.max.ms remote.log.manager.task.retry.backoff.ms
    replica.high.watermark.checkpoint.interval.ms server.max.startup.time.ms
    socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms unclean.leader.election.interval.ms
    delegation.token.expiry.check.interval.ms delegation.token.expiry.time.ms delegation.token.max.lifetime.ms
    sasl.kerberos.min.time.before.relogin sasl.login.retry.backoff.max.ms sasl.login.retry.backoff.ms
    sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms sasl.oauthbearer.jwks.endpoint.retry.backoff.ms`,
  double: `
    log.cleaner.io.buffer.load.factor remote.log.manager.task.retry.jitter sasl.kerberos.ticket.renew.jitter
    sasl.kerberos.ticket.renew.window.factor sasl.login.refresh.window.factor sasl.login.refresh.window.jitter`,
  list: `
    config.providers controller.listener.names controller.quorum.bootstrap.servers controller.quorum.voters
    cordoned.log.dirs early.start.listeners group.coordinator.rebalance.protocols group.share.assignors
    kafka.metrics.reporters metric.reporters process.roles sasl.kerberos.principal.to.local.rules`,
  class: `
    alter.config.policy.class.name client.quota.callback.class create.topic.policy.class.name principal.builder.class
    ssl.engine.factory.class`
} as const

/** Kafka's ConfigType codes. */
const TYPE_CODES = { boolean: 1, string: 2, int: 3, short: 4, long: 5, double: 6, list: 7, class: 8 } as const
const PASSWORD_TYPE_CODE = 9

const TYPE_CODE_BY_NAME: ReadonlyMap<string, number> = new Map(
  Object.entries(NAMES_BY_TYPE).flatMap(([type, names]) =>
    names
      .trim()
      .split(/\s+/)
      .map((name): [string, number] => [name, TYPE_CODES[type as keyof typeof NAMES_BY_TYPE]])
  )
)

export const KAFKA_SETTING_NAMES: readonly string[] = [...TYPE_CODE_BY_NAME.keys()]

/** The prefixes of settings for ZooKeeper, and for plugins and products that run beside Kafka. */
const IGNORED_PREFIXES = /^(zookeeper|password\.encoder|rlmm\.config|rsm\.config|confluent|cruise\.control|strimzi)\./
/**
 * Kafka's settings for inter-broker SASL. StreamBus brokers authenticate each other with certificates from the cluster
 * CA instead. These settings do not affect client authentication.
 */
const OUTBOUND_SASL = [
  /^sasl\.(client|login|mechanism)\./,
  /^sasl\.oauthbearer\.(assertion\.|client\.credentials\.|jwks\.endpoint\.retry\.backoff(\.max)?\.ms$)/,
  /^sasl\.oauthbearer\.(header\.urlencode|jwt\.retriever\.class|token\.endpoint\.url|scope(\.claim\.name)?)$/
]
/** These only tune Kerberos and delegation tokens. They enable neither, so ignoring them cannot weaken security. */
const SECURITY_TUNING = [
  /^sasl\.kerberos\.(kinit\.cmd|min\.time\.before\.relogin|ticket\.renew\.(jitter|window\.factor))$/,
  /^delegation\.token\.(expiry\.check\.interval|expiry\.time|max\.lifetime)\.ms$/
]
/** Kafka's built-in classes whose behaviour this broker implements. */
const BUILT_IN_CLASSES = [
  'DefaultKafkaPrincipalBuilder',
  '(OAuthBearerValidator|PlainServer|ScramServer)CallbackHandler',
  '(Default|Broker)JwtValidator'
].join('|')

interface UnsupportedFeature {
  readonly names: RegExp
  /** The feature's name in error messages. */
  readonly description: string
  /** The values that are accepted because they match this broker's behaviour. Default: `DISABLED_VALUES`. */
  readonly acceptedValues?: RegExp
}

const UNSUPPORTED_FEATURES: readonly UnsupportedFeature[] = [
  {
    names: /^ssl\.(engine\.factory\.class|provider)$|^security\.providers$/,
    description: 'a custom TLS provider',
    acceptedValues: /^(|null|SunJSSE|org\.apache\.kafka\.common\.security\.ssl\.DefaultSslEngineFactory)$/
  },
  {
    names: /^ssl\.(key|trust)manager\.algorithm$/,
    description: 'a custom key or trust manager',
    acceptedValues: /^(|PKIX|SunX509|NewSunX509)$/i
  },
  { names: /^ssl\.protocol$/, description: 'a protocol older than TLS 1.2', acceptedValues: /^(|TLS|TLSv1\.[23])$/i },
  {
    names: /^ssl\.allow\.(dn|san)\.changes$/,
    description: 'a name check on reloaded certificates',
    acceptedValues: /^(|true)$/i
  },
  { names: /^(sasl\.kerberos|delegation\.token)\./, description: 'Kerberos or delegation tokens' },
  {
    names: /^principal\.builder\.class$|^sasl\.(server\.callback\.handler|oauthbearer\.jwt\.validator)\.class$/,
    description: 'a custom authentication class',
    acceptedValues: new RegExp(
      String.raw`^(|null|org\.apache\.kafka\.common\.security\.[a-z.]+\.(${BUILT_IN_CLASSES}))$`
    )
  },
  {
    names: /^max\.connection\.creation\.rate$|^max\.connections\.per\.ip\.overrides$/,
    description: 'connection rate limits or per-address overrides'
  },
  { names: /^client\.quota\.callback\.class$/, description: 'quotas' },
  { names: /^(create\.topic|alter\.config)\.policy\.class\.name$/, description: 'a custom policy class' },
  { names: /^config\.providers($|\.)/, description: 'configuration providers' },
  { names: /^transaction\.two\.phase\.commit\.enable$/, description: 'two-phase commit' }
]
/** Kafka's defaults for these settings, which leave the feature disabled. */
const DISABLED_VALUES = /^(|null|none|false|0|plaintext|2147483647)$/i

/** Unknown listener-prefixed settings with these words are rejected: a typo would leave the listener unprotected. */
const SECURITY_WORDS = /ssl|sasl|auth|principal|super\.users|\.acl\./i

/** Whether `name` is a Kafka setting that StreamBus does not have, be it ignored or rejected. */
export function isKafkaSetting(name: string): boolean {
  const baseName = splitPrefix(name)?.plain ?? name
  const isListenerOverride = baseName !== name && !SECURITY_WORDS.test(baseName)
  return (
    isListenerOverride ||
    TYPE_CODE_BY_NAME.has(baseName) ||
    IGNORED_PREFIXES.test(baseName) ||
    OUTBOUND_SASL.some(names => names.test(baseName)) ||
    UNSUPPORTED_FEATURES.some(({ names }) => names.test(baseName))
  )
}

/** The unsupported feature that this value would enable in Kafka, or null if it is safe to ignore. */
export function unsupportedEffectOf(name: string, text: string): string | null {
  const baseName = splitPrefix(name)?.plain ?? name
  if (SECURITY_TUNING.some(names => names.test(baseName))) return null
  if (baseName === 'sasl.kerberos.principal.to.local.rules' && text.trim() === 'DEFAULT') return null
  const feature = UNSUPPORTED_FEATURES.find(({ names }) => names.test(baseName))
  if ((feature?.acceptedValues ?? DISABLED_VALUES).test(text.trim())) return null
  const isControllerOnly = baseName === 'process.roles' && !/broker/i.test(text)
  return feature?.description ?? (isControllerOnly ? 'a controller-only node' : null)
}

/** Kafka's ConfigType code for a setting. Unlisted settings are strings. */
export function kafkaTypeCode(name: string): number {
  return isSecret(name)
    ? PASSWORD_TYPE_CODE
    : (TYPE_CODE_BY_NAME.get(splitPrefix(name)?.plain ?? name) ?? TYPE_CODES.string)
}

/** Whether this is a Kafka setting, with or without a listener prefix, that is known not to hold a secret. */
export function isPublicKafkaSetting(name: string): boolean {
  return TYPE_CODE_BY_NAME.has(splitPrefix(name)?.plain ?? name)
}

/** Whether the setting's value must never be shown or logged. */
export function isSecret(name: string): boolean {
  if (isPublicKafkaSetting(name) || listenerSetting(name)?.setting.isSensitive === false) return false
  return /password|secret|passphrase|\.key$|jaas|credential|token/i.test(name)
}
