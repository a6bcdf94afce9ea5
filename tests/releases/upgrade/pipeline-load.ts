// Runs the disaster recovery test's exactly-once pipeline as a load, and checks its tiered topic and the backup.
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { createTopic } from '@streambus/client'
import { eventually, runningMs } from '../../../tools/wait.ts'
import { type Contents, checkLoss, checkOffsets, checkWhole, readContents } from '../../faults/disaster/oracle.ts'
import { COMPACTED, INPUT, PARTITIONS, type Pipeline, PLAIN, TIERED } from '../../faults/disaster/pipeline.ts'
import { Admin } from '../../faults/safety/admin.ts'
import type { Session } from '../../faults/safety/session.ts'
import { holds, Violation } from '../../sim/kit/violation.ts'
import { WAIT_MS_MAX } from './record-load.ts'
import { type Release, runCommand } from './release.ts'

const POLL_MS = 1_000

export async function createPipelineTopics({ client }: Session): Promise<void> {
  for (const name of [INPUT, TIERED, PLAIN, COMPACTED]) {
    const configs = [
      { name: 'segment.bytes', value: '16384' },
      { name: 'cleanup.policy', value: name === COMPACTED ? 'compact' : 'delete' }
    ]
    await createTopic(client, { name, partitions: PARTITIONS.length, replicationFactor: 3, configs })
  }
}

export async function enableTiering(session: Session): Promise<void> {
  for (const [name, value] of Object.entries({ 'remote.storage.enable': 'true', 'local.retention.bytes': '1' })) {
    const error = await new Admin(session).setConfig({ name: TIERED, id: '' }, name, value)
    holds(error === 'NONE', 'REJECTED', () => `${name} was rejected with ${error}`)
  }
}

/** Pauses the source until each output has every acknowledged input exactly once. */
export async function verifyPipeline({ client }: Session, pipeline: Pipeline): Promise<void> {
  pipeline.isSourceStopped = true
  for (const deadlineMs = runningMs() + WAIT_MS_MAX; ;) {
    await sleep(POLL_MS)
    try {
      checkPipeline(await readContents(client), pipeline)
      break
    } catch (error) {
      // The other checks can fail while a transaction commits, because the partitions are read one after another.
      const isPermanent = error instanceof Violation && error.invariant === 'OFFSETS'
      if (isPermanent || runningMs() > deadlineMs) throw error
    }
  }
  pipeline.isSourceStopped = false
}

/** Checks the offsets first, so that a transient violation cannot hide a permanent one. */
function checkPipeline(contents: Contents, pipeline: Pipeline): void {
  checkOffsets(contents, pipeline.received)
  checkWhole(contents)
  // With a restore point in the future, `checkLoss` tolerates no lost record.
  const laterMs = Date.now() + 1
  checkLoss(contents, pipeline.acknowledged, { cutMs: laterMs, killMs: laterMs })
  for (const partition of PARTITIONS) {
    const [inputs, outputs] = [INPUT, PLAIN].map(topic => contents.logs.get(`${topic}-${partition}`)?.length)
    holds(inputs === outputs, 'NO_PROGRESS', () => `${outputs} of ${inputs} inputs are copied`)
  }
}

/** Waits until no broker has a first segment of the tiered topic, so that a complete read needs the store. */
export function untilTiered(directory: string): Promise<void> {
  return eventually(async () => {
    await sleep(POLL_MS)
    const segments = fs.globSync(`[0-9]/${TIERED}-*/*.log`, { cwd: directory })
    const isTiered = segments.length > 0 && !segments.some(file => /0{20}\.log$/.test(file))
    holds(isTiered, 'NOT_TIERED', () => `the local segments are ${segments.join()}`)
  }, WAIT_MS_MAX)
}

/**
 * Waits for a new cut (restore point) of the continuous backup with more than `segmentsBefore` remote segments, and
 * returns their number. The CLI of `release` must find no corruption in any cut that it reads.
 */
export async function verifyBackup(url: string, release: Release, segmentsBefore: number): Promise<number> {
  for (const sinceMs = Date.now(), deadlineMs = runningMs() + WAIT_MS_MAX; ;) {
    await sleep(3 * POLL_MS)
    const output = await runCommand(release, 'restore', url, '--verify', '--json')
    const { createdAt, remoteSegments } = JSON.parse(output) as { createdAt: string; remoteSegments: number }
    if (Date.parse(createdAt) > sinceMs && remoteSegments > segmentsBefore) return remoteSegments
    holds(runningMs() < deadlineMs, 'TOO_OLD', () => `no new cut has a new remote segment: ${output}`)
  }
}
