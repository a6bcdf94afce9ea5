// `streambus topic delete`: deletes one or more topics.
import { deleteTopics, viaController } from '@streambus/admin'
import { check } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'

/** Deletes the named topics, prints the results, then throws the first error. */
export async function topicDelete(call: Call<{ readonly ifExists?: boolean }>): Promise<number> {
  const { io, args, options } = call
  const responses = await withController(call, cluster => deleteTopics(viaController(cluster), args, options.timeout))
  const isTolerated = (code: number): boolean =>
    options.ifExists === true && code === Errors.UNKNOWN_TOPIC_OR_PARTITION.code
  const done = responses.filter(({ errorCode }) => errorCode === 0 || isTolerated(errorCode))
  if (options.json) {
    printJson(
      io.stdout,
      done.map(({ name, errorCode }) => ({ name, deleted: errorCode === 0 }))
    )
  } else
    for (const { name, errorCode } of done) {
      io.stdout.line(`topic ${name} ${errorCode === 0 ? 'deleted' : 'does not exist'}`)
    }
  for (const topic of responses) if (!isTolerated(topic.errorCode)) check(`topic ${topic.name}`, topic)
  return ExitCode.ok
}
