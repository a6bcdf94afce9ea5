// `streambus queues list`: prints one line for each job queue.
import { printQueues } from '../queue/print-queues.ts'
import { type QueuesCall, showQueues } from '../queue/show-queues.ts'

export function queuesList(call: QueuesCall): Promise<number> {
  return showQueues(call, reader => reader.list(), printQueues)
}
