// The metadata record types and their encoding. The msgpackr entry points used here have no native addon, so the
// `streambus` package can bundle them and needs no install script.

import type { AclRule } from '@streambus/admin/acl'
import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import type { Shape } from '../rpc/shape.ts'
import {
  isRecordType,
  LATEST_VERSION,
  metadataLevelOf,
  metadataRecord,
  RECORDS,
  SUBJECT_ACL_VERSION
} from '../rpc/table.ts'
import type { QuotaEntity, QuotaKey } from '../security/quota/quota-table.ts'
import type { ScramCredential, ScramMechanism } from '../security/sasl/scram-credential.ts'
import type { BalanceState } from './balance-state.ts'
import type { MirrorFieldRecord, MirrorFields, MirrorTableRecord } from './mirror-table.ts'
import type { RemoteLogRecord, RemoteStoreRecord } from './remote-table.ts'

export interface PartitionImage {
  readonly index: number
  /** The leader's broker id, or −1 if there is no leader. */
  readonly leader: number
  readonly leaderEpoch: number
  /** Increases with every change of the partition's state. */
  readonly partitionEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** Eligible leader replicas (ELR, KIP-966), if any: replicas outside the ISR that have all committed records. */
  readonly eligible?: readonly number[]
  /** The ELR members whose broker has had an unclean restart, and whose log may therefore have lost records. */
  readonly unverified?: readonly number[]
  /** The last leader epoch that began with an unclean election, if any. */
  readonly uncleanEpoch?: number
  /**
   * The new leader's log end at the unclean election that began `leaderEpoch`. Valid only if `leaderEpoch` equals
   * `uncleanEpoch`, because some elections, such as those by an older controller, do not update this field.
   */
  readonly uncleanEnd?: { readonly leaderEpoch: number; readonly lastEpoch: number; readonly endOffset: number }
  /**
   * Set if the leader of `leaderEpoch` missed a record deletion. It must advance its log start offset to `offset`
   * before it serves requests, and so must a later leader that still has the deleted records.
   */
  readonly logStart?: { readonly leaderEpoch: number; readonly offset: number }
  /** The replicas that a reassignment in progress is adding and removing, if any. */
  readonly adding?: readonly number[]
  readonly removing?: readonly number[]
  /** The log directory id of each replica (KIP-858), or '' until its broker has chosen one. Absent in old records. */
  readonly directories?: readonly string[]
  /**
   * True if the replica balancer may move the partition. Otherwise it is pinned: a user has chosen its replicas, or may
   * have chosen them before the metadata had this field.
   */
  readonly isMovable?: boolean
}

/** Whether a broker may lead partitions and count among their replicas. */
export interface BrokerState {
  /** The broker's session has timed out, or its process is known to have exited. */
  readonly isFenced: boolean
  /** The broker is in controlled shutdown, so its leaderships move to other brokers. */
  readonly isStopping: boolean
  /** True if one of the broker's disks is full, so that elections prefer other ISR members. */
  readonly isFull?: boolean
}

export interface Endpoint {
  readonly host: string
  readonly port: number
}

/** `host` and `port` are those of the first listener. */
export interface BrokerInfo extends Endpoint {
  readonly nodeId: number
  /** The endpoints by listener name. Undefined in registrations of earlier releases. */
  readonly endpoints?: Readonly<Record<string, Endpoint>>
  readonly rack: string | null
  /** The highest inter-broker protocol version that the broker supports. Default: 0. */
  readonly maxVersion?: number
  /** True if the broker's release stores the broker epoch in its clean shutdown marker. */
  readonly hasEpochMarker?: boolean
}

export interface TopicImage extends MirrorFields {
  readonly name: string
  /** The topic id, as 22 characters of base64url. A recreated topic gets a new id. */
  readonly id: string
  /** Set while the topic is being restored, and hidden from clients. Identifies the backup that fills it. */
  readonly restoreId?: string
  readonly partitions: readonly PartitionImage[]
  /** The topic's own settings, without the broker's defaults. */
  readonly configs: ReadonlyMap<string, string>
  /** The keys of `configs` that no user set: defaults that the controller derived from the replication factor. */
  readonly automatic?: ReadonlySet<string>
  /** The latest undeletions of this topic, oldest first. Undefined if it was never undeleted. */
  readonly undeletions?: readonly Undeletion[]
}

/** When a topic was deleted, and until when it can be undeleted. */
export interface Retention {
  readonly deletedMs: number
  readonly expiresMs: number
}

/** How a transaction has ended while its topic was deleted. `producerEpoch` is the epoch of its records. */
export interface TransactionOutcome {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isCommit: boolean
}

export interface Undeletion {
  /** All records from before the deletion have a lower leader epoch, and no later record does. */
  readonly leaderEpoch: number
  /** The transactions that were committed while the topic was deleted. All others from before count as aborted. */
  readonly commits: readonly TransactionOutcome[]
}

/** What the metadata log holds. The state of the cluster is these records, applied in order. */
export type MetadataRecord =
  /** Sets the cluster id. Only snapshots have `deletedTopicIds`, oldest first, and `MirrorTable.wasStandby`. */
  | {
      readonly type: 'cluster'
      readonly clusterId: string
      readonly deletedTopicIds?: readonly string[]
      readonly wasStandby?: boolean
    }
  /** Every broker supports this inter-broker protocol version, and may use it from now on. */
  | { readonly type: 'protocol-version'; readonly version: number; readonly initialVersion?: number }
  /** A broker registers. `isClean`: it had a clean shutdown, so its partitions keep their leader epochs. */
  | ({ readonly type: 'broker'; readonly isClean: boolean; readonly epoch?: number } & BrokerInfo)
  /** Sets a broker's state flags. Its next registration resets them. */
  | ({ readonly type: 'broker-state'; readonly nodeId: number } & BrokerState)
  /** A broker is unregistered. `epoch`: the highest broker epoch so far; see RegisteredBroker. */
  | { readonly type: 'broker-removed'; readonly nodeId: number; readonly epoch: number }
  /** Creates a topic or, with the id of a retained topic, undeletes it. */
  | { readonly type: 'topic'; readonly name: string; readonly id: string; readonly undeletions?: readonly Undeletion[] }
  | ({ readonly type: 'partition'; readonly topicId: string } & PartitionImage)
  /** With `retention`, the topic is retained: it can be undeleted until it is purged. */
  | { readonly type: 'topic-removed'; readonly topicId: string; readonly retention?: Retention }
  | { readonly type: 'topic-purged'; readonly topicId: string }
  /** Sets an entry of `RetainedTopics.offsetOwners`, or with null removes it. */
  | { readonly type: 'offset-owner'; readonly name: string; readonly ownerId: string | null }
  | ({ readonly type: 'transaction-outcome'; readonly topicId: string } & TransactionOutcome)
  /**
   * A null `value` deletes the setting. A broker's name is its id, and '' is the cluster-wide default. A group need not
   * exist.
   */
  | {
      readonly type: 'config'
      readonly resource: ConfigResource
      readonly name: string
      readonly key: string
      readonly value: string | null
      /** See `TopicImage.automatic`. Undefined if a user set the value, or if the record predates this field. */
      readonly isAutomatic?: boolean
    }
  /** Adds or removes an ACL. */
  | { readonly type: 'acl' | 'acl-removed'; readonly rule: AclRule }
  /** Sets a user's SCRAM credential; null deletes it. */
  | {
      readonly type: 'scram-user'
      readonly user: string
      readonly mechanism: ScramMechanism
      readonly credential: ScramCredential | null
    }
  /** A null `limit` deletes the quota. */
  | { readonly type: 'quota'; readonly entity: QuotaEntity; readonly key: QuotaKey; readonly limit: number | null }
  /** Producer ids below `next` are allocated. */
  | { readonly type: 'producer-ids'; readonly next: number }
  /** Hides a new topic, or with null publishes it; see `TopicImage.restoreId`. */
  | { readonly type: 'topic-restore'; readonly topicId: string; readonly restoreId: string | null }
  /** Replaces the replica balancer's state. */
  | ({ readonly type: 'balance' } & BalanceState)
  | RemoteStoreRecord
  | RemoteLogRecord
  | MirrorTableRecord
  | MirrorFieldRecord

export type ConfigResource = 'topic' | 'broker' | 'group'

const RECORD_VERSION = 0
const MSGPACK_ARRAY_32 = 0xdd
const MSGPACK_OPTIONS = { useRecords: false, moreTypes: false }

/** Thrown for invalid bytes or a record from a newer release. Either makes the metadata log unreadable. */
export class UnknownMetadataRecord extends Error {
  override readonly name = 'UnknownMetadataRecord'
}

/** The metadata is valid, but a newer release wrote it. */
export class NewerMetadata extends UnknownMetadataRecord {
  constructor(reason: string) {
    const supportText = `this release supports metadata.version up to ${metadataLevelOf(LATEST_VERSION)}`
    super(`${reason}; ${supportText}. Start this broker with the newer release; nothing was changed`)
  }
}

/** Encodes and decodes records as msgpack maps `{v: version, ...record}`, alone or in an array. */
export class RecordCodec {
  readonly #packr = new Packr(MSGPACK_OPTIONS)
  readonly #unpackr = new Unpackr(MSGPACK_OPTIONS)

  /** Encodes one batch, or one chunk of a snapshot. */
  encodeAll(records: readonly MetadataRecord[]): Buffer {
    return Buffer.from(
      this.#packr.pack(records.map(record => ({ v: RECORD_VERSION, ...metadataRecord.convert(record, 'encode') })))
    )
  }

  /** Encodes many records in the format of `encodeAll`, and yields after each record. */
  *encodeInSteps(records: readonly MetadataRecord[]): Generator<void, Buffer> {
    const header = Buffer.of(MSGPACK_ARRAY_32, 0, 0, 0, 0)
    header.writeUInt32BE(records.length, 1)
    const parts: Buffer[] = [header]
    for (const record of records) {
      // Drop the one-byte array header.
      parts.push(this.encodeAll([record]).subarray(1))
      yield
    }
    return Buffer.concat(parts)
  }

  decodeAll(bytes: Uint8Array): MetadataRecord[] {
    const values: unknown = this.#unpackr.unpack(bytes)
    if (!Array.isArray(values)) throw new UnknownMetadataRecord('metadata records are not an array')
    return values.map(value => this.#recordOf(value))
  }

  /** Decodes a single record that is not in an array, as version 1 of the on-disk data format stored records. */
  decode(bytes: Uint8Array): MetadataRecord {
    return this.#recordOf(this.#unpackr.unpack(bytes))
  }

  #recordOf(value: unknown): MetadataRecord {
    if (typeof value !== 'object' || value === null || !('v' in value) || !('type' in value)) {
      throw new UnknownMetadataRecord('a metadata record is not a map with a version and a type')
    }
    if (value.v !== RECORD_VERSION || !isRecordType(value.type)) {
      throw new NewerMetadata(
        `metadata record ${String(value.type)} v${String(value.v)}: this program knows v${RECORD_VERSION}`
      )
    }
    const { v: _, ...storedFields } = value
    const record = metadataRecord.convert(storedFields, 'decode') as MetadataRecord
    if (record.type === 'protocol-version' && record.version > LATEST_VERSION) {
      throw new NewerMetadata(`the cluster is at metadata.version ${metadataLevelOf(record.version)}`)
    }
    return record
  }
}

type RecordDeclarations = typeof RECORDS
type UndeclaredField = {
  [Type in MetadataRecord['type']]: Exclude<
    keyof (MetadataRecord & { type: Type }),
    keyof RecordDeclarations[Type]['shape']['fields'] | 'type'
  >
}[MetadataRecord['type']]

/** This assignment fails to compile if a record type has a field that RECORDS does not declare. */
const RECORD_DECLARATIONS: RecordDeclarations & Record<UndeclaredField, never> = RECORDS

/** The protocol version that the cluster must have reached before `record` is written. */
export function versionNeededBy(record: MetadataRecord): number {
  const { since, shape } = RECORD_DECLARATIONS[record.type]
  const fields: Readonly<Record<string, Shape<unknown>>> = shape.fields
  const isSubjectAcl = record.type === 'acl' && record.rule.resourceType === 'SUBJECT'
  let version: number = isSubjectAcl ? SUBJECT_ACL_VERSION : since
  for (const [key, value] of Object.entries(record)) {
    if (value !== undefined) version = Math.max(version, fields[key]?.since ?? 0)
  }
  return version
}

/** The most records per Raft entry or snapshot chunk. A remote segment counts as one, being about as large. */
const RECORDS_PER_CHUNK = 1_000

/** Splits the records of a whole image into Raft entries or snapshot chunks of bounded size. */
export function* chunksOf(records: readonly MetadataRecord[]): Generator<readonly MetadataRecord[]> {
  let start = 0
  let count = 0
  for (const [index, record] of records.entries()) {
    count += record.type === 'remote-log' ? 1 + record.added.length : 1
    if (count < RECORDS_PER_CHUNK && index < records.length - 1) continue
    yield records.slice(start, index + 1)
    start = index + 1
    count = 0
  }
}
