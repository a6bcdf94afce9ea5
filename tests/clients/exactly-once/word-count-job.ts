// Counts the words of a text, and writes each count as it changes.
import { fillTopic } from './fill-topic.ts'
import type { Job, JobResources } from './job.ts'

const PARTITIONS = 4
const WORDS = 100
const LINE_WORDS = 2

/** `records` is the number of words. Each word's count must rise in steps of 1, from 1 to its total. */
export function wordCountJob(records: number, { input, output, directory }: JobResources): Job {
  const counts = new Map<string, string[]>()
  const partitions: { key: string; value: string }[][] = Array.from({ length: PARTITIONS }, () => [])
  for (let at = 0; at < records; at += LINE_WORDS) {
    const words = Array.from({ length: Math.min(LINE_WORDS, records - at) }, (_, i) => `word${(at * 7 + i) % WORDS}`)
    partitions[(at / LINE_WORDS) % PARTITIONS]?.push({ key: '', value: words.join(' ') })
    for (const word of words) {
      const seen = counts.get(word) ?? []
      counts.set(word, seen)
      seen.push(String(seen.length + 1))
    }
  }
  return {
    topics: { [input]: PARTITIONS, [output]: PARTITIONS },
    output,
    offsets: '__consumer_offsets',
    expected: counts,
    arguments: () => [input, output, directory],
    prepare: cluster => fillTopic(cluster, input, partitions),
    placeOf: ({ key, value }) => [key, value],
    problems: async () => []
  }
}
