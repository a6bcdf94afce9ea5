// Bundles `streambus/queue` into one CommonJS file that needs no other package and shares no code with the broker.
// Jest loads only CommonJS by default. There is no second build as an ES module, because a program that loaded both
// would have two `RejectError` classes.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { NODE_CHECK } from './node-check.mjs'

/** The entry point, as a path below packages/ and dist/. */
export const QUEUE = 'client/src/queue/index'

/** When esbuild bundles an application into an ES module, `require` of a built-in module throws. */
const WITHOUT_REQUIRE = {
  name: 'without-require',
  renderChunk: code => code.replaceAll(/\brequire\(("node:[\w/]+")\)/g, 'globalThis.process.getBuiltinModule($1)')
}

export async function bundleQueue(folder) {
  const { rolldown } = await import('rolldown')
  const parts = await rolldown({
    input: fileURLToPath(new URL(`../../packages/${QUEUE}.ts`, import.meta.url)),
    platform: 'node',
    logLevel: 'silent',
    // Only the loaders of native modules use it. If it is undefined in an application's bundle, they use JavaScript.
    transform: { define: { 'import.meta.url': '__filename' } },
    plugins: [WITHOUT_REQUIRE]
  })
  const { output } = await parts.write({
    file: path.join(folder, `${QUEUE}.js`),
    format: 'cjs',
    strict: true,
    intro: NODE_CHECK,
    codeSplitting: false,
    // Jest rejects `import()`.
    dynamicImportInCjs: false,
    comments: { jsdoc: false }
  })
  // This also makes the declarations CommonJS, which TypeScript accepts from both kinds of module.
  writeFileSync(path.join(folder, 'client/package.json'), '{ "type": "commonjs" }\n')
  return output
}
