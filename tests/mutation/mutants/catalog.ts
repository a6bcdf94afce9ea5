// Collects the named mutants and the generated ones that are in scope.
import { readFileSync } from 'node:fs'
import { generateMutants } from './generate.ts'
import type { Mutant, NamedMutant } from './mutant.ts'
import { locateMutant, NAMED_MUTANTS } from './named.ts'
import { type Exclusions, SCOPE } from './scope.ts'
import { nodesOf, textOf } from './syntax.ts'

const PACKAGES = new URL('../../../packages/', import.meta.url)
export const MUTATED_FILES: ReadonlySet<string> = new Set([
  ...Object.keys(SCOPE),
  ...NAMED_MUTANTS.map(({ file }) => file)
])

export function urlOf(file: string): URL {
  return new URL(file.includes('/src/') ? file : `broker/src/${file}`, PACKAGES)
}

export function readSource(file: string): string {
  return readFileSync(urlOf(file), 'utf8')
}

export function mutantsOf(file: string, source: string, entries: readonly NamedMutant[] = NAMED_MUTANTS): Mutant[] {
  const named = entries.filter(each => each.file === file).map(each => locateMutant(each, source))
  const exclusions = SCOPE[file]
  return exclusions === undefined ? named : [...named, ...mutantsInScope(file, source, exclusions)]
}

export function allMutants(): Mutant[] {
  return [...MUTATED_FILES].flatMap(file => mutantsOf(file, readSource(file)))
}

/** Throws if an exclusion matches no code. */
export function mutantsInScope(file: string, source: string, exclusions: Exclusions): Mutant[] {
  const nodes = nodesOf(file, source)
  const excluded = Object.values(exclusions)
    .flat()
    .flatMap(entry => {
      const found = nodes.filter(
        ({ node, within }) =>
          entry === within || (entry.startsWith(`${within}: `) && entry === `${within}: ${textOf(node, source)}`)
      )
      if (found.length === 0) throw new Error(`${file} has no \`${entry}\`; update tests/mutation/mutants/scope.ts`)
      return found.map(({ node }) => node)
    })
  return generateMutants(file, source).filter(
    ({ start, end }) => !excluded.some(node => node.start <= start && end <= node.end)
  )
}

/** Ids are hashes, so the lowest ones are a uniform sample that changes little when the sources do. */
export function sampleOf(mutants: readonly Mutant[], count: number): Mutant[] {
  return mutants.toSorted((a, b) => (a.id < b.id ? -1 : 1)).slice(0, count)
}
