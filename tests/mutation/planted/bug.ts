// Defines a planted bug: the source text to replace, and the test that must notice the change.
/** A realistic bug, and the test that must catch it. */
export interface Bug {
  /** Must not change, because `--only` and reports refer to it. */
  readonly id: string
  /** Describes the bug. Its test is called `planted: <name>`. */
  readonly name: string
  /** Source file, from the root of the repository. */
  readonly file: string
  /** Each text must occur exactly once in the file, and is replaced literally. */
  readonly edits: readonly (readonly [text: string, replacement: string])[]
  /** Test file, from the root of the repository. */
  readonly test: string
}

export function titleOf(bug: Bug): string {
  return `planted: ${bug.name}`
}

/** Returns the source with the bug. Throws unless each text occurs exactly once; then update the bug's entry. */
export function plant(bug: Bug, source: string): string {
  let planted = source
  for (const [text, replacement] of bug.edits) {
    const count = planted.split(text).length - 1
    if (count !== 1) {
      throw new Error(
        `bug ${bug.id} (${bug.name}): the text to be replaced occurs ${count} times in ${bug.file}, expected once; ` +
          `change its entry in tests/mutation/planted/bugs so that it breaks the same thing again: ${JSON.stringify(text)}`
      )
    }
    planted = planted.replace(text, () => replacement)
  }
  return planted
}
