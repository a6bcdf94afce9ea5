// `streambus queues list`: prints one line for each job queue.
import { printQueues, type QueuesCall, showQueues } from '../output/queues.ts'

export function queuesList(call: QueuesCall): Promise<number> {
  return showQueues(call, reader => reader.list(), printQueues)
}
