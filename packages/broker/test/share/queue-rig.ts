// The share handlers on a real log of topic `t`, with a state store and a dead-letter sink that tests control.
import { AcknowledgeType, DELAY_HEADER, errorByCode } from '@streambus/protocol'
import { RecordBatchBuilder, readRecords, walkBatches } from '@streambus/protocol/records'
import { SeededPrng } from '@streambus/testkit'
import { shareGroupSettings } from '../../src/config/share-group.ts'
import { DataAccessError } from '../../src/data-access/access-error.ts'
import { Router } from '../../src/data-access/router.ts'
import { shareFetchHandler } from '../../src/handlers/78-share-fetch.ts'
import { shareAcknowledgeHandler } from '../../src/handlers/79-share-acknowledge.ts'
import { ShareSessions } from '../../src/handlers/share/share-sessions.ts'
import { OPEN_ACCESS } from '../../src/security/access.ts'
import { SharePartitions } from '../../src/share/share-partitions.ts'
import { StateClient } from '../../src/share/state-client.ts'
import { BROKER_DEFAULTS } from '../bare-broker.ts'
import { openDataPlane } from '../data-plane.ts'

export const UNSET = { startOffset: -1, nextOffset: -1, unfinishedCount: 0, leaderEpoch: -1 }

/** A coordinator in memory. */
export class Coordinator {
  /** By partition. */
  states = new Map()
  /** Writes wait for this before they take effect. */
  gate = null
  /** The number of writes that still take effect; the next one is fenced. */
  writesLeft = Number.POSITIVE_INFINITY

  stateOf(partition) {
    if (!this.states.has(partition)) this.reset(partition, UNSET)
    return this.states.get(partition)
  }

  reset(partition, progress) {
    this.states.set(partition, { progress, pages: new Map(), ownerId: null })
  }

  /** Returns two pages at a time. */
  async load({ partition, ownerId, fromSlot }) {
    const state = Object.assign(this.stateOf(partition), { ownerId })
    const slots = [...state.pages.keys()].filter(slot => slot >= fromSlot).sort((a, b) => a - b)
    const pages = slots.slice(0, 2).map(slot => ({ slot, bytes: state.pages.get(slot) }))
    return { progress: state.progress, pages, nextSlot: slots[2] ?? null }
  }

  async write({ partition, ownerId, progress, pages }) {
    await this.gate
    const state = this.stateOf(partition)
    if (state.ownerId !== ownerId || this.writesLeft-- <= 0) return 'FENCED_STATE_EPOCH'
    state.progress = progress
    for (const { slot, bytes } of pages) {
      if (bytes === null) state.pages.delete(slot)
      else state.pages.set(slot, bytes)
    }
    return 'NONE'
  }
}

export async function openQueueRig(own = {}, { partitionCount = 1, writeBytesMax = 100_000, sessionsMax = 100 } = {}) {
  const plane = await openDataPlane()
  await plane.createTopic('t', partitionCount)
  const { clock, partitions, parked } = plane
  const topicId = plane.controller.image.topicByName('t').id
  const coordinator = new Coordinator()
  const rig = {
    plane,
    clock,
    topicId,
    coordinator,
    settings: { ...shareGroupSettings(new Map(), BROKER_DEFAULTS), offsetReset: 'earliest', ...own },
    /** Counts by name. */
    events: {},
    letters: [],
    /** Returns the error for a dead letter, or null. */
    letterError: _letter => null,
    broker: null,
    settle: plane.settle,

    /** Starts over with the stored state, as a new leader does. The old broker keeps running. */
    failOver() {
      rig.broker = openBroker()
    },

    /** Appends one batch. A job is its value, or `{ value, key, delay }`. */
    async add(jobs, { partition = 0, ...options } = {}) {
      const builder = new RecordBatchBuilder()
      for (const job of jobs) {
        const { value = 'v', key = null, delay } = typeof job === 'string' ? { value: job } : job
        const headers = delay === undefined ? [] : [{ key: DELAY_HEADER, value: Buffer.from(String(delay)) }]
        builder.append({ key: key && Buffer.from(key), value: Buffer.from(value), headers, timestamp: clock.wallMs() })
      }
      const leader = plane.leader('t', partition)
      leader.commitLater(leader.appendOwn(builder.build(options)))
      await plane.settle()
    },

    async advance(byMs) {
      clock.advance(byMs)
      await plane.settle()
    },

    /** Opens a session without acquiring anything, and waits until its partitions are loaded. */
    async worker(memberId) {
      const worker = new Worker(rig, memberId, partitionCount)
      await worker.send({ maxRecords: 0 })
      await Promise.all(worker.indexes.map(partition => rig.stats(partition)))
      return worker
    },

    stats(partition = 0) {
      return rig.broker.shares.stats({ groupId: 'g', topicId, partition }, coordinator.stateOf(partition).ownerId)
    }
  }

  function openBroker() {
    const count = (name, by = 1) => {
      rig.events[name] = (rig.events[name] ?? 0) + by
    }
    const probe = {
      delivered: by => count('delivered', by),
      finished: count,
      retried: cause => count(cause),
      invalidDelay: () => count('invalidDelay'),
      deadLetterFailed: () => count('deadLetterFailed'),
      failed: () => count('failed'),
      closed: () => count('closed')
    }
    const write = async (_queue, letters) =>
      letters.map(letter => {
        const error = rig.letterError(letter)
        if (error === null) rig.letters.push(`${letter.record.offset} ${letter.cause} ${letter.deliveryCount}`)
        return error
      })
    const store = new StateClient({
      clock,
      router: new Router(clock, () => false),
      coordinatorOf: () => 1,
      load: async (_brokerId, request) => {
        if (coordinator.states === null) throw new DataAccessError('GROUP_ID_NOT_FOUND', 'no such group')
        return coordinator.load(request)
      },
      write: (_brokerId, writes) => Promise.all(writes.map(each => coordinator.write(each)))
    })
    const shares = new SharePartitions({
      ...{ clock, partitions, store },
      prng,
      deadLetters: { write },
      probe: { opened: () => probe },
      settingsOf: () => rig.settings,
      writeBytesMax: () => writeBytesMax
    })
    const shareSessions = new ShareSessions(shares, () => sessionsMax)
    const dependencies = { shares, shareSessions, partitions, clock, parked, bytesMax: () => 1 << 26 }
    return { shares, fetch: shareFetchHandler(dependencies), acknowledge: shareAcknowledgeHandler(dependencies) }
  }

  const prng = new SeededPrng(3)
  rig.failOver()
  return rig
}

export class Worker {
  epoch = 0
  connection = { onEnded: null }
  access = OPEN_ACCESS

  constructor(rig, memberId, partitionCount) {
    this.rig = rig
    this.broker = rig.broker
    this.memberId = memberId
    this.indexes = Array.from({ length: partitionCount }, (_, index) => index)
  }

  /** Sends a ShareFetch request. */
  async send({ acks = [], ...overrides } = {}) {
    const named = this.epoch === 0 ? this.indexes : acks.length > 0 ? [0] : []
    const limits = { maxWaitMs: 0, minBytes: 1, maxBytes: 1 << 20, maxRecords: 500, forgottenTopicsData: [] }
    return this.broker.fetch.handle({ ...this.#request(named, acks), ...limits, ...overrides }, this.#context())
  }

  /** The offsets that it acquires. */
  async fetch(overrides = {}) {
    return jobsIn(await this.send(overrides)).map(({ offset }) => offset)
  }

  /** Resolves with the error name for partition 0, or for the request. */
  async acknowledge(acks, overrides = {}) {
    const request = { ...this.#request([0], acks), ...overrides }
    const response = await this.broker.acknowledge.handle(request, this.#context())
    return errorByCode(response.errorCode || (response.responses[0]?.partitions[0].errorCode ?? 0)).name
  }

  accept(...offsets) {
    return this.acknowledge(acksOf('accept', offsets))
  }

  release(...offsets) {
    return this.acknowledge(acksOf('release', offsets))
  }

  reject(...offsets) {
    return this.acknowledge(acksOf('reject', offsets))
  }

  renew(...offsets) {
    return this.acknowledge(acksOf('renew', offsets), { isRenewAck: true })
  }

  disconnect() {
    this.connection.onEnded?.()
  }

  #request(indexes, acknowledgementBatches) {
    const partitions = indexes.map(partitionIndex => ({ partitionIndex, acknowledgementBatches }))
    const topics = [{ topicId: this.rig.topicId, partitions }]
    return { groupId: 'g', memberId: this.memberId, shareSessionEpoch: this.epoch++, isRenewAck: false, topics }
  }

  #context() {
    return { session: this.connection, access: this.access, fetchBytesMax: Number.POSITIVE_INFINITY, unpark() {} }
  }
}

export function acksOf(type, offsets) {
  return offsets.map(offset => ({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [AcknowledgeType[type]] }))
}

/** Throws unless the response has exactly the records that it lists as acquired. */
export function jobsIn(response) {
  const partitions = response.responses.flatMap(topic => topic.partitions)
  return partitions.flatMap(({ partitionIndex: partition, records: bytes, acquiredRecords }) => {
    const records = []
    walkBatches(bytes, (at, size) => void records.push(...readRecords(bytes.subarray(at, at + size))))
    const acquired = acquiredRecords.flatMap(({ firstOffset, lastOffset, deliveryCount }) =>
      range(firstOffset, lastOffset + 1).map(offset => ({ partition, offset, deliveryCount }))
    )
    const [sent, listed] = [records, acquired].map(each => each.map(({ offset }) => offset).join())
    if (sent !== listed) throw new Error(`the response has the records ${sent}, but lists ${listed}`)
    return acquired.map((job, at) => ({ ...job, value: records[at].value.toString() }))
  })
}

export function range(from, until) {
  return Array.from({ length: until - from }, (_, at) => from + at)
}

export const plain = count => range(0, count).map(String)
