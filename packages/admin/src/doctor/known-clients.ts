// Known problems of Kafka client libraries by version, each with its source.

/** A Kafka client library, identified by the software name and version that the client reports (KIP-511). */
export interface ClientSoftware {
  /** The underlying library: a binding of librdkafka counts as librdkafka. */
  readonly library: string
  readonly version: Version
}

export type Version = readonly [major: number, minor: number, patch: number]

const VERSION = /^v?(\d{1,4})\.(\d{1,4})(?:\.(\d{1,4}))?/
/** Bindings append librdkafka's version to their own: 2.2.0-rdkafka-2.2.0, 1.4.0-librdkafka-2.11.0. */
const LIBRDKAFKA_SUFFIX = /-(?:lib)?rdkafka-v?(\d.*)$/
/** Confluent's builds of the Java client have Confluent Platform's version: 7.5.0-ccs is Kafka 3.5. */
const CONFLUENT_BUILD = /-(?:ccs|ce)$/

/** Identifies a client's library and version; null if the version cannot be parsed. */
export function softwareOf(name: string, version: string): ClientSoftware | null {
  const librdkafkaVersion = LIBRDKAFKA_SUFFIX.exec(version)?.[1]
  if (librdkafkaVersion !== undefined) return parseSoftware('librdkafka', librdkafkaVersion)
  return CONFLUENT_BUILD.test(version) ? null : parseSoftware(name.toLowerCase(), version)
}

function parseSoftware(library: string, text: string): ClientSoftware | null {
  const version = parseVersion(text)
  return version === null ? null : { library, version }
}

export function parseVersion(text: string): Version | null {
  const match = VERSION.exec(text)
  return match === null ? null : [Number(match[1]), Number(match[2]), Number(match[3] ?? 0)]
}

/** A sort comparator that orders versions from oldest to newest. */
export function compareVersions(a: Version, b: Version): number {
  return a[0] - b[0] || a[1] - b[1] || a[2] - b[2]
}

/** Client behavior that the broker has observed; some problems apply only if it is present. */
export type ClientBehavior = 'idempotence' | 'consumer-protocol' | 'unsupported-version'

export interface ClientProblem {
  readonly library: string
  /** Affected ranges: from the first version, up to but excluding the second. */
  readonly versions: readonly (readonly [from: string, before: string])[]
  readonly problem: string
  readonly fixedIn: string
  /** The issue or changelog entry that documents the problem. */
  readonly source: string
  readonly behavior?: ClientBehavior
}

/** The symptom, the affected versions and the fix of each entry are taken from its `source`. */
export const CLIENT_PROBLEMS: readonly ClientProblem[] = [
  {
    library: 'librdkafka',
    versions: [['1.0.0', '2.3.0']],
    problem: 'an idempotent producer fails with "sequence desynchronization" after a lost connection',
    fixedIn: '2.3.0',
    source: 'confluentinc/librdkafka#4438',
    behavior: 'idempotence'
  },
  {
    library: 'librdkafka',
    versions: [['2.2.0', '2.5.0']],
    problem: 'an idempotent producer fails with "Unable to reconstruct MessageSet" when it retries a large batch',
    fixedIn: '2.5.0',
    source: 'confluentinc/librdkafka#4736',
    behavior: 'idempotence'
  },
  {
    library: 'librdkafka',
    versions: [['1.6.0', '2.6.1']],
    problem: 'cooperative-sticky consumers may loop forever during assignment, at full CPU',
    fixedIn: '2.6.1',
    source: 'confluentinc/librdkafka#4783'
  },
  {
    library: 'librdkafka',
    versions: [['2.10.0', '2.10.1']],
    problem: 'clients may not reconnect after all brokers were down, as when a single broker restarts',
    fixedIn: '2.10.1',
    source: 'confluentinc/librdkafka#5088'
  },
  {
    library: 'librdkafka',
    versions: [['2.2.0', '2.13.2']],
    problem: 'with enable.partition.eof, batch consumption advances the position one offset too far, and commits it',
    fixedIn: '2.13.2',
    source: 'confluentinc/librdkafka#4844'
  },
  {
    library: 'librdkafka',
    versions: [['2.4.0', '2.12.0']],
    problem: 'group.protocol=consumer is a preview, not for production',
    fixedIn: '2.12.0',
    source: "librdkafka's CHANGELOG, 2.10.0 and 2.12.0",
    behavior: 'consumer-protocol'
  },
  {
    library: 'librdkafka',
    versions: [['2.12.0', '2.15.0']],
    problem: 'with group.protocol=consumer, a member that exceeds max.poll.interval.ms fails with INVALID_REQUEST',
    fixedIn: '2.15.0',
    source: 'confluentinc/librdkafka#5541',
    behavior: 'consumer-protocol'
  },
  {
    library: 'apache-kafka-java',
    versions: [
      ['2.8.0', '3.9.2'],
      ['4.0.0', '4.0.2'],
      ['4.1.0', '4.1.2']
    ],
    problem: 'a producer whose batch expires in flight may write its records to another topic',
    fixedIn: '3.9.2, 4.0.2, 4.1.2 or 4.2.0',
    source: 'KAFKA-19012, CVE-2026-35554'
  },
  {
    library: 'apache-kafka-java',
    versions: [
      ['3.0.0', '3.0.1'],
      ['3.1.0', '3.1.1']
    ],
    problem: 'producers are not idempotent by default, contrary to the documentation',
    fixedIn: '3.0.1, 3.1.1 or 3.2.0',
    source: 'KAFKA-13598'
  },
  {
    library: 'sarama',
    versions: [['1.0.0', '1.46.0']],
    problem:
      'it does not negotiate API versions, and the broker has rejected unsupported ones: Config.Version does not match this broker',
    fixedIn: '1.46.0, or another Config.Version',
    source: 'IBM/sarama#1916',
    behavior: 'unsupported-version'
  }
]

/** The known problems of a library version that apply to the observed behavior. */
export function problemsOf(
  { library, version }: ClientSoftware,
  behaviors: ReadonlySet<ClientBehavior>
): ClientProblem[] {
  return CLIENT_PROBLEMS.filter(problem => {
    if (problem.library !== library || (problem.behavior !== undefined && !behaviors.has(problem.behavior)))
      return false
    return problem.versions.some(([from, before]) => isWithin(version, from, before))
  })
}

function isWithin(version: Version, from: string, before: string): boolean {
  const first = parseVersion(from)
  const last = parseVersion(before)
  if (first === null || last === null) return false
  return compareVersions(version, first) >= 0 && compareVersions(version, last) < 0
}
