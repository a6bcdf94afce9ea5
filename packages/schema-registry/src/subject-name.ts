// Subjects live in contexts, each with schema ids of its own. `orders-value` is in the default context `.`, and
// `:.staging:orders-value` in `.staging`; `:.staging:` alone means the whole context.
export const DEFAULT_CONTEXT = '.'
/** The context whose config and mode apply to all contexts that have none of their own. */
export const GLOBAL_CONTEXT = '.__GLOBAL'
export const ALL_CONTEXTS = ':*:'

export interface SubjectName {
  readonly context: string
  /** The subject without its context, or '' if the name refers to a whole context. */
  readonly subject: string
}

export function parseSubject(text: string): SubjectName {
  if (text.startsWith(ALL_CONTEXTS)) return { context: '*', subject: text.slice(ALL_CONTEXTS.length) }
  if (!text.startsWith(':.')) return { context: DEFAULT_CONTEXT, subject: text }
  const end = text.indexOf(':', 1)
  return end === -1
    ? { context: text.slice(1), subject: '' }
    : { context: text.slice(1, end), subject: text.slice(end + 1) }
}

/** Returns the subject prefix of a context, such as `:.staging:`. The default context has an empty prefix. */
export function contextPrefix(context: string): string {
  return context === DEFAULT_CONTEXT ? '' : `:${context}:`
}

export function subjectText({ context, subject }: SubjectName): string {
  return `${contextPrefix(context)}${subject}`
}

/** Returns the canonical form of a subject name. For example, `:.:orders` becomes `orders`. */
export function normalizeSubject(text: string): string {
  return subjectText(parseSubject(text))
}

export function contextOf(subject: string): string {
  return parseSubject(subject).context
}

/** Resolves a referenced subject in the context of the referring schema, unless it names a context. */
export function relativeTo(parent: string, subject: string): string {
  const name = parseSubject(subject)
  return name.context === DEFAULT_CONTEXT ? subjectText({ ...name, context: contextOf(parent) }) : subjectText(name)
}

/** Parses a context name written as `staging`, `.staging` or `:.staging:`. Returns null if it is invalid. */
export function parseContext(text: string): string | null {
  const name = text.replace(/^:/, '').replace(/:$/, '')
  if (name.includes(':')) return null
  return name.startsWith('.') ? name : `.${name}`
}

export function isValidSubject(text: string, isForSettings: boolean): boolean {
  const { context, subject } = parseSubject(text)
  const hasControls = Array.from(text).some(char => char < ' ' || (char >= '\x7f' && char <= '\x9f'))
  return (
    !hasControls && subject !== '__GLOBAL' && subject !== '__EMPTY' && (isForSettings || context !== GLOBAL_CONTEXT)
  )
}
