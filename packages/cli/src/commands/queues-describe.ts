// `streambus queues describe`: prints the partitions, workers and settings of job queues.
import { printQueue, type QueuesCall, showQueues } from '../output/queues.ts'

export function queuesDescribe(call: QueuesCall): Promise<number> {
  return showQueues(
    call,
    reader => reader.describe([...new Set(call.args)]),
    (sink, queues) => {
      for (const [at, queue] of queues.entries()) {
        if (at > 0) sink.line('')
        printQueue(sink, queue)
      }
    }
  )
}
