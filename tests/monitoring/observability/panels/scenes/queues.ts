// A scene of the dashboard test: job queues whose jobs succeed, fail, wait and are dead-lettered.
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue } from '@streambus/client/queue'
import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { createDeadLetterTopic, createQueue, DEAD_LETTER_TOPIC, enqueue, startWorker } from '../../queue-load.ts'
import type { Scene } from '../scene.ts'
import type { Stage } from '../stage.ts'

const TOPIC = 'jobs'
const ROUNDS = 5
const ROUND_MS = 2_000

async function runJobs({ broker: { bootstrap } }: Stage): Promise<void> {
  await mustRun(bootstrap, ['topic', 'create', TOPIC])
  await createDeadLetterTopic(bootstrap, 'dlq.kept')
  const groups = ['kept', 'stuck', 'discarding']
  for (const group of groups) {
    const deadLetters = group === 'discarding' ? [] : [`${DEAD_LETTER_TOPIC}=dlq.${group}`]
    await createQueue(bootstrap, { group, topics: [TOPIC], settings: ['share.delay.enable=true', ...deadLetters] })
  }
  const withIds = new Queue('with-ids', { bootstrap })
  // An id is indexed when the next job is added.
  for (const id of ['first', 'second']) await withIds.add({}, { id })
  await withIds.close()
  const stops = groups.map(group => startWorker(bootstrap, group, TOPIC))
  for (let round = 0; round < ROUNDS; round++) {
    await sleep(ROUND_MS)
    await enqueue(bootstrap, { topic: TOPIC }, [
      ...(['accept', 'release', 'reject', 'hold'] as const).map(action => ({ action })),
      { action: 'accept', delay: '3600000' },
      { action: 'accept', delay: 'soon' }
    ])
  }
  await mustRun(bootstrap, ['queues', 'pause', 'kept'])
  await sleep(ROUND_MS)
  await mustRun(bootstrap, ['queues', 'resume', 'kept'])
  for (const stop of stops) await stop()
}

export const queueScene: Scene = { name: 'jobs that succeed, fail and wait', run: runJobs }
