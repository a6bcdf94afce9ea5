// Acts that make the alerts of job queues fire: old jobs, failing jobs, and retention.
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue } from '@streambus/client/queue'
import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { untilAborted } from '../../../../../tools/drill/scenario.ts'
import { createDeadLetterTopic, createQueue, DEAD_LETTER_TOPIC, enqueue, startWorker } from '../../queue-load.ts'
import type { Act, Stage } from '../act.ts'

const TOPIC = 'jobs'
const [SECOND_MS, MINUTE_MS] = [1_000, 60_000]

async function startWithTopic(stage: Stage, config: Readonly<Record<string, string>> = {}): Promise<string> {
  const { bootstrap } = await stage.startBroker({ config })
  await mustRun(bootstrap, ['topic', 'create', TOPIC])
  return bootstrap
}

export const queueActs: readonly Act[] = [
  {
    name: 'old jobs without a worker, shortly before their retention',
    alerts: ['QueueJobsOld', 'QueueWithoutWorkers', 'QueueRetentionRisk'],
    async perform(stage) {
      const bootstrap = await startWithTopic(stage, { 'log.retention.ms': '3000000', 'log.roll.ms': '60000' })
      await createQueue(bootstrap, { group: 'waiting', topics: [TOPIC] })
      await enqueue(bootstrap, { topic: TOPIC }, [{ action: 'accept', count: 10, ageMs: 20 * MINUTE_MS }])
      await untilAborted(stage.signal)
      await mustRun(bootstrap, ['queues', 'delete', 'waiting', '--yes'])
    }
  },
  {
    name: 'rejected jobs with a dead-letter topic, with a missing one and with none',
    alerts: ['QueueDeadLettersRising', 'QueueDeadLetterWritesFailing', 'QueueJobsDiscarded'],
    async perform(stage) {
      const bootstrap = await startWithTopic(stage)
      await createDeadLetterTopic(bootstrap, 'dlq.kept')
      const groups = ['kept', 'stuck', 'discarding']
      for (const group of groups) {
        const settings = group === 'discarding' ? [] : [`${DEAD_LETTER_TOPIC}=dlq.${group}`]
        await createQueue(bootstrap, { group, topics: [TOPIC], settings })
      }
      const stops = groups.map(group => startWorker(bootstrap, group, TOPIC))
      while (!stage.signal.aborted) {
        await enqueue(bootstrap, { topic: TOPIC }, [{ action: 'reject' }])
        await sleep(SECOND_MS)
      }
      for (const stop of stops) await stop()
      await createDeadLetterTopic(bootstrap, 'dlq.stuck')
    }
  },
  {
    name: 'a schedule whose job has become too large for its topic',
    alerts: ['QueueScheduleLate'],
    async perform(stage) {
      const bootstrap = await startWithTopic(stage)
      await using queue = new Queue(TOPIC, { bootstrap })
      await queue.schedule('large', { cron: '* * * * * *', data: 'x'.repeat(1000) })
      queue.work(() => {})
      await mustRun(bootstrap, ['config', 'set', 'topic', TOPIC, 'max.message.bytes=500'])
      await untilAborted(stage.signal)
      await mustRun(bootstrap, ['config', 'set', 'topic', TOPIC, 'max.message.bytes=100000'])
    }
  },
  {
    name: 'jobs that are deleted before they run',
    alerts: ['QueueJobsDeleted'],
    async perform(stage) {
      const config = { 'log.retention.ms': '1000', 'log.retention.check.interval.ms': '500', 'log.roll.ms': '500' }
      const bootstrap = await startWithTopic(stage, config)
      await createQueue(bootstrap, { group: 'losing', topics: [TOPIC] })
      while (!stage.signal.aborted) {
        await enqueue(bootstrap, { topic: TOPIC }, [{ action: 'accept' }])
        await sleep(SECOND_MS)
      }
      await mustRun(bootstrap, ['queues', 'delete', 'losing', '--yes'])
    }
  }
]
