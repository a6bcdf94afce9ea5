// Finds paraphrases of standard Kafka terms in the product's messages, in comments, in test titles and in Markdown.
import type { SourceFile } from './source.ts'

/** Only phrases that are never the right term are listed, so that a finding needs no judgement. */
const PARAPHRASES: readonly (readonly [pattern: RegExp, advice: string])[] = [
  [/\b(whoever|nobody|somebody|everybody|anybody)\b/i, 'name the subject: client, leader, operator'],
  [/\banew\b/i, 'write reset, rebuild, resync or reconnect'],
  // "Goes on to" and "go on the disk" are ordinary English.
  [/\b(go|goes|going|gone|went) on\b(?! (to|the|a|an)\b)/i, 'write continue or resume'],
  [/\bin-sync set\b/i, 'write ISR'],
  [/\baccess rules?\b/i, 'write ACL'],
  [/\bpower cuts?\b/i, 'write power loss'],
  [/\bleads? the metadata\b(?! (quorum|log))/i, 'write active controller'],
  [/\bsay who they are\b/i, 'write authenticate']
]

/** Checks the string literals of product code. A single word is a value, such as the user `nobody`, not prose. */
export function paraphrasesInStrings({ path, strings }: SourceFile): string[] {
  if (!/^packages\/[^/]+\/(src|browser)\//.test(path)) return []
  return strings.filter(({ text }) => text.includes(' ')).flatMap(({ text, line }) => findings(path, line, text))
}

/** Checks the comments and test titles of any code. */
export function paraphrasesInCode({ path, comments, titles }: SourceFile): string[] {
  return [...comments, ...titles].flatMap(({ text, line }) => findingsInProse(path, line, text))
}

export function paraphrasesInMarkdown(path: string, text: string): string[] {
  return path.endsWith('.md') ? findingsInProse(path, 1, text) : []
}

/** Skips code blocks and inline code, which may quote anything. */
function findingsInProse(path: string, firstLine: number, text: string): string[] {
  const prose = text.replace(/```[\s\S]*?```|`[^`]*`/g, code => code.replace(/[^\n]/g, '_'))
  return prose.split('\n').flatMap((line, index) => findings(path, firstLine + index, line))
}

function findings(path: string, line: number, text: string): string[] {
  return PARAPHRASES.flatMap(([pattern, advice]) => {
    const [phrase] = pattern.exec(text) ?? []
    return phrase === undefined ? [] : [`${path}:${line} has "${phrase}": ${advice}`]
  })
}
