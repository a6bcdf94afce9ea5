// Verifies a mirrored topic: chooses the offsets that both clusters must have, and reports what is outside them.

import { counted } from '@streambus/base/format'
import { check } from '@streambus/client'
import type { MetadataResponse } from '@streambus/protocol'
import { type ClusterClient, sleep, WireError } from '@streambus/wire-client'
import { ConfigResourceType, describeConfigs } from '../requests/configs.ts'
import { type MirrorInventory, readMirrorInventory } from '../requests/mirror-inventory.ts'
import type { MirrorProblem } from '../requests/mirror-status.ts'
import { viaAnyBroker } from '../requests/sender.ts'
import { commonStart, compareCopy, type Mismatch } from './compare-copy.ts'
import { LiveLog } from './live-log.ts'

const POLL_MS = 100
const CONCURRENT_PARTITIONS = 4
const MISMATCH_TEXTS: Readonly<Record<Mismatch, string>> = {
  changed: 'the content differs',
  missing: 'committed only at the source',
  extra: 'committed only at the target',
  uncertain: 'in one cluster only; the other may have deleted the key later, with a tombstone that has expired'
}

type MirroredTopic = MirrorInventory['topics'][number]

export interface Verification {
  readonly source: ClusterClient
  readonly target: ClusterClient
  /** How long a partition's copy may take to reach the source's last stable offset. */
  readonly waitMs: number
  readonly onFetch: (bytes: number) => void
}

/** The comparison has covered the offsets from `startOffset` up to, but not including, `endOffset`. */
export interface VerifiedPartition {
  readonly topic: string
  readonly partition: number
  readonly startOffset: number
  readonly endOffset: number
  readonly equalRecords: number
  readonly compactedRecords: number
}

export interface CopyReport {
  readonly partitions: VerifiedPartition[]
  readonly differences: MirrorProblem[]
  /** What should have been compared, but could not be. */
  readonly unverified: MirrorProblem[]
  /** Offsets that a healthy mirror cannot compare either. */
  readonly skipped: MirrorProblem[]
}

interface Run extends Verification {
  readonly report: CopyReport
}

interface Partition {
  readonly topic: MirroredTopic
  readonly index: number
  readonly subject: string
  readonly source: LiveLog
  readonly target: LiveLog
}

/** An error in one topic or partition is reported as `unverified`, and the others are still compared. */
export async function verifyCopies(verification: Verification, topics: readonly MirroredTopic[]): Promise<CopyReport> {
  const report: CopyReport = { partitions: [], differences: [], unverified: [], skipped: [] }
  const run = { ...verification, report }
  const reportError = (subject: string, { message }: Error): undefined =>
    void report.unverified.push({ kind: 'error', subject, message })
  const partitions: Partition[] = []
  for (const topic of topics)
    partitions.push(...((await partitionsOf(run, topic).catch(error => reportError(topic.name, error))) ?? []))
  const queue = partitions.values()
  const work = async (): Promise<void> => {
    for (const each of queue) await verifyWithRetry(run, each).catch(error => reportError(each.subject, error))
  }
  await Promise.all(Array.from({ length: CONCURRENT_PARTITIONS }, work))
  if (report.differences.length > 0) await rejectPromotions(verification.target, topics)
  report.partitions.sort((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition)
  return report
}

/** The new records of a topic that was promoted meanwhile would be reported as differences. */
async function rejectPromotions(target: ClusterClient, topics: readonly MirroredTopic[]): Promise<void> {
  const copies = new Set(topics.filter(({ state }) => state === 'mirroring').map(({ name }) => name))
  const inventory = await readMirrorInventory(viaAnyBroker(target))
  const promoted = inventory?.topics.find(
    ({ name, state }) => copies.has(name) && (state === 'promoting' || state === 'promoted')
  )
  if (promoted) throw new Error(`topic ${promoted.name} was promoted during the comparison; run the command again`)
}

async function partitionsOf({ source, target, onFetch, report }: Run, topic: MirroredTopic): Promise<Partition[]> {
  const { name, state, endOffsets } = topic
  if (state === 'promoting' || state === 'demoted') throw new Error(`the topic is ${state}; try again afterwards`)
  const [original, copy] = await Promise.all([describe(source, name, 'source'), describe(target, name, 'target')])
  if (original.topicId !== topic.sourceTopicId) throw new Error('the topic has been re-created at the source')
  if (state === 'failed')
    report.unverified.push({ kind: 'topic-failed', subject: name, message: 'the copy has failed; see `mirror status`' })
  const count = state === 'promoted' ? endOffsets.length : copy.partitions.length
  if (original.partitions.length > count) {
    const message = `only ${count} of the source's ${original.partitions.length} partitions are mirrored`
    report.unverified.push({ kind: 'not-mirrored', subject: name, message })
  }
  const isCompacted = original.isCompacted || copy.isCompacted
  return Array.from({ length: count }, (_, index) => {
    const log = { topic: name, partition: index, isCompacted, comparesTimestamps: true, onFetch }
    const subject = `${name}-${index}`
    return { topic, index, subject, source: new LiveLog(source, log), target: new LiveLog(target, log) }
  })
}

async function describe(
  cluster: ClusterClient,
  name: string,
  side: string
): Promise<MetadataResponse['topics'][number] & { readonly isCompacted: boolean }> {
  const [topic] = (await cluster.retry(() => cluster.metadata([name]))).topics
  check(`the topic at the ${side}`, topic)
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.topic, name })
  return {
    ...topic,
    isCompacted: configs.some(each => each.name === 'cleanup.policy' && each.value?.includes('compact'))
  }
}

/** The client does not retry if a broker stops during the handshake, because that looks like a wrong port. */
async function verifyWithRetry(run: Run, partition: Partition): Promise<void> {
  try {
    await verifyPartition(run, partition)
  } catch (error) {
    if (!(error instanceof WireError) || error.retriable) throw error
    for (const list of [run.report.differences, run.report.unverified, run.report.skipped])
      list.splice(0, list.length, ...list.filter(({ subject }) => subject !== partition.subject))
    await sleep(run.target.clock, POLL_MS)
    for (const cluster of [run.source, run.target]) cluster.forget()
    await verifyPartition(run, partition)
  }
}

async function verifyPartition(run: Run, partition: Partition): Promise<void> {
  const { report } = run
  const { topic, index, subject, source, target } = partition
  const end = await commonEnd(run, partition)
  await Promise.all([source.refreshStart(), target.refreshStart()])
  const range = { source, target, end }
  const { mismatches, ...counts } = await compareCopy(range)
  for (const [kind, { count, firstOffset }] of mismatches) {
    const hint = kind === 'missing' && topic.isForced ? ' (a forced promotion aborts open transactions)' : ''
    const message = `${counted(count, 'record')} from offset ${firstOffset}: ${MISMATCH_TEXTS[kind]}${hint}`
    report[kind === 'uncertain' ? 'unverified' : 'differences'].push({ kind, subject, message })
  }
  const oldest = Math.min(source.start, target.start)
  const startOffset = Math.min(commonStart(range), end)
  if (oldest < startOffset) {
    const side = source.start > target.start ? 'source' : 'target'
    const message = `the ${side} has deleted ${rangeText(oldest, startOffset)}`
    report.skipped.push({ kind: `deleted-at-${side}`, subject, message })
  }
  report.partitions.push({ topic: topic.name, partition: index, startOffset, endOffset: end, ...counts })
}

/** The offset below which both logs must be equal. Reports the offsets beyond it. */
async function commonEnd(run: Run, partition: Partition): Promise<number> {
  const { differences, unverified, skipped } = run.report
  const { topic, index, subject, source, target } = partition
  const isPromoted = topic.state === 'promoted'
  // The target is read first, so that the copy of a growing source cannot appear to be ahead of it.
  const copiedEnd = isPromoted ? (topic.endOffsets[index] as number) : await target.highWatermark()
  const sourceEnd = await source.highWatermark()
  if (copiedEnd > sourceEnd)
    differences.push({ kind: 'truncated', subject, message: `the source has lost ${rangeText(sourceEnd, copiedEnd)}` })
  if (isPromoted && sourceEnd > copiedEnd) {
    const message = `the source has ${rangeText(copiedEnd, sourceEnd)}, which the promoted topic did not copy`
    differences.push({ kind: 'not-copied', subject, message })
  }
  const wantedEnd = isPromoted ? Math.min(copiedEnd, sourceEnd) : sourceEnd
  const stableEnd = Math.min(wantedEnd, await source.lastStableOffset())
  if (stableEnd < wantedEnd) {
    const message = `an open transaction at the source hides ${rangeText(stableEnd, wantedEnd)}`
    skipped.push({ kind: 'open-transaction', subject, message })
  }
  const end = await awaitCopy(run, partition, stableEnd)
  if (end < stableEnd)
    unverified.push({ kind: 'lag', subject, message: `the target does not serve ${rangeText(end, stableEnd)} yet` })
  return end
}

/** Returns how far the target is readable, up to `end`. After one timeout, the other partitions do not wait. */
async function awaitCopy(
  { target: { clock }, waitMs, report }: Run,
  partition: Partition,
  end: number
): Promise<number> {
  const isWaiting = partition.topic.state !== 'failed' && !report.unverified.some(({ kind }) => kind === 'lag')
  const deadlineMs = clock.monotonicMs() + (isWaiting ? waitMs : 0)
  for (; ; await sleep(clock, POLL_MS)) {
    const offset = await partition.target.lastStableOffset()
    if (offset >= end || clock.monotonicMs() >= deadlineMs) return Math.min(offset, end)
  }
}

function rangeText(start: number, end: number): string {
  return end - start === 1 ? `offset ${start}` : `offsets ${start} to ${end - 1}`
}
