// A job that copies the lines of a file into a topic.
import fs from 'node:fs'
import path from 'node:path'
import type { Job, JobResources } from './job.ts'

/** One line for each record, in one partition. */
export function fileJob(records: number, { output, directory }: JobResources): Job {
  const file = path.join(directory, 'lines')
  const lines = Array.from({ length: records }, (_, i) => `line ${i}`)
  return {
    topics: { [output]: 1 },
    output,
    offsets: `${output}-offsets`,
    expected: new Map([['lines', lines]]),
    arguments: () => [file, output, directory],
    prepare: async () => fs.writeFileSync(file, `${lines.join('\n')}\n`),
    placeOf: ({ value }) => ['lines', value],
    problems: async () => []
  }
}
