// A worker process of the queue campaign. Arguments: bootstrap, the file for its events, a seed, the groups as JSON.
import fs from 'node:fs'
import { nodeClock } from '@streambus/base/node'
import { Queue } from '@streambus/client/queue'
import { Random } from '../../sim/kit/random.ts'
import { type QueueEvent, recordShareRequests } from './events.ts'
import type { Group } from './groups.ts'
import { work } from './handler.ts'
import type { JobData } from './jobs.ts'

const [bootstrap = '', file = '', seed = '', groups = ''] = process.argv.slice(2)
const random = new Random(Number(seed))
const descriptor = fs.openSync(file, 'a')

/** The write is synchronous, so the event survives SIGKILL. */
function record(event: QueueEvent): void {
  fs.writeSync(descriptor, `${JSON.stringify(event)}\n`)
}

recordShareRequests(Date.now, record)
for (const group of JSON.parse(groups) as Group[]) {
  const onError = (error: Error): void => console.log(`${new Date().toISOString()} ${group.id}: ${error.message}`)
  const queue = new Queue<JobData>(group.topic.name, { bootstrap, group: group.id, onError })
  work(queue, { clock: nodeClock, random, group, record }, random.pick([2, 8]))
}
process.on('disconnect', () => process.exit(1))
