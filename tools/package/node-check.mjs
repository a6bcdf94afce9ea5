// The Node version check of the package's entry points. It is added to the built files, because it must run before the
// imports that a bundler moves to the top.
import { readFileSync } from 'node:fs'
import { runInThisContext } from 'node:vm'

const { engines } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'))
const MAJOR_MIN = engines.node.replace('>=', '')

/** Code that throws on an old Node. It ignores Bun and Deno, whose Node version does not describe their features. */
export const NODE_CHECK = `{
  const { node, bun, deno } = process.versions
  if (!bun && !deno && parseInt(node, 10) < ${MAJOR_MIN})
    throw new Error('Node ' + node + ' is too old for StreamBus: use ${MAJOR_MIN} or newer (https://nodejs.org)')
}
`

/** The check's message for the running Node, or null if it is new enough. */
export function nodeProblem() {
  try {
    runInThisContext(NODE_CHECK)
    return null
  } catch (error) {
    return error.message
  }
}
