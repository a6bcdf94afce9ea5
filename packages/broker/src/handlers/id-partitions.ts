// The number of partitions over which the ids of keyless records are hashed.
import { JOB_ID_PARTITIONS_SETTING } from '@streambus/protocol'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import type { Services } from './services.ts'

/** Stores the partition count on first use, so that adding partitions does not move ids. Throws CoordinatorError. */
export async function storedIdPartitionCount(
  { image, controller }: Services<'image' | 'controller'>,
  topicId: string
): Promise<number> {
  const storedCount = (): number => {
    const topic = image.topicById(topicId)
    return Math.min(Number(topic?.configs.get(JOB_ID_PARTITIONS_SETTING) ?? 0), topic?.partitions.length ?? 0)
  }
  const topic = image.topicById(topicId)
  let reason = ''
  if (topic !== undefined && storedCount() === 0) {
    const isReset = topic.configs.has(JOB_ID_PARTITIONS_SETTING)
    const operations = [
      { name: JOB_ID_PARTITIONS_SETTING, do: isReset ? 'set' : 'set-if-unset', value: String(topic.partitions.length) }
    ] as const
    const change = { name: topic.name, operations, validateOnly: false, isReplacement: false }
    const [result] = await controller.alterAllConfigs([{ resource: 'topic', ...change }])
    if (result?.errorMessage) reason = `: ${result.errorMessage}`
  }
  if (storedCount() > 0) return storedCount()
  throw new CoordinatorError(
    'REQUEST_TIMED_OUT',
    `the controller has not stored ${JOB_ID_PARTITIONS_SETTING} yet${reason}`
  )
}
