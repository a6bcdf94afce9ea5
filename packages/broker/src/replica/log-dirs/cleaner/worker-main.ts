// The worker thread that runs compaction rounds.
import { nodeClock, nodeDisk, postEvent, serveTasks } from '@streambus/base/node'
import { compactLog } from '@streambus/storage-log/compaction'
import { type CompactionTasks, Throttle } from './runner.ts'

serveTasks<CompactionTasks>({
  compact({ input, bytesPerSecond, stopFlag }) {
    const throttle = new Throttle(nodeClock, bytesPerSecond, delayMs => void Atomics.wait(stopFlag, 0, 0, delayMs))
    return compactLog(input, {
      disk: nodeDisk,
      clock: nodeClock,
      hooks: { throttle: bytes => throttle.spend(bytes), shouldStop: () => Atomics.load(stopFlag, 0) !== 0 },
      onGroup: postEvent
    })
  }
})
