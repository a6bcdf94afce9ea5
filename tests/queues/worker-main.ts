// A worker process of the queue campaign. Arguments: bootstrap, the file for its events, a seed, the groups as JSON.
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Job, Queue, RejectError } from '@streambus/client/queue'
import { Random } from '../sim/kit/random.ts'
import { type QueueEvent, recordShareRequests } from './events.ts'
import type { Group } from './groups.ts'
import { durationMsOf, type JobData, outcomeOf } from './jobs.ts'

const [bootstrap = '', file = '', seed = '', groups = ''] = process.argv.slice(2)
const random = new Random(Number(seed))
const descriptor = fs.openSync(file, 'a')

/** The write is synchronous, so the event survives SIGKILL. */
function record(event: QueueEvent): void {
  fs.writeSync(descriptor, `${JSON.stringify(event)}\n`)
}

async function handle(group: Group, { data, partition, offset, signal }: Job<JobData>): Promise<void> {
  await sleep(durationMsOf(data, group, random), null, { signal })
  const outcome = outcomeOf(data, group.hasDeadLetters, random)
  if (outcome === 'reject') throw new RejectError('the job is invalid')
  if (outcome === 'release') throw new Error('the attempt has failed')
  record({ kind: 'handled', groupId: group.id, partition, offset, atMs: Date.now() })
}

recordShareRequests(Date.now, record)
for (const group of JSON.parse(groups) as Group[]) {
  const onError = (error: Error): void => console.log(`${new Date().toISOString()} ${group.id}: ${error.message}`)
  const queue = new Queue<JobData>(group.topic.name, { bootstrap, group: group.id, onError })
  queue.work(job => handle(group, job), { concurrency: random.pick([2, 8]), onFailed() {} })
}
process.on('disconnect', () => process.exit(1))
