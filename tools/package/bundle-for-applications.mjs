// Bundles `streambus/queue` and `streambus` into one CommonJS file each, which shares no code with the broker.
// Jest loads only CommonJS by default. There is no second build as an ES module, because a program that loaded both
// would have two `RejectError` classes. For the same reason, `streambus` requires the queue's file.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { NODE_CHECK } from './node-check.mjs'

/** The entry points, as paths below packages/ and dist/. */
export const APPLICATION_ENTRIES = ['client/src/queue/index', 'embedded/src/index']
const [QUEUE] = APPLICATION_ENTRIES
const QUEUE_PACKAGE = '@streambus/client/queue'
/** The folders of dist that hold these files and their declarations. */
const COMMONJS_FOLDERS = ['client', 'embedded/src']

/** When esbuild bundles an application into an ES module, `require` of a built-in module throws. */
const WITHOUT_REQUIRE = {
  name: 'without-require',
  renderChunk: code => code.replaceAll(/\brequire\(("node:[\w/]+")\)/g, 'globalThis.process.getBuiltinModule($1)')
}

export async function bundleForApplications(folder) {
  const outputs = await Promise.all(APPLICATION_ENTRIES.map(entry => bundleEntry(entry, folder)))
  // This also makes the declarations CommonJS, which TypeScript accepts from both kinds of module.
  for (const name of COMMONJS_FOLDERS)
    writeFileSync(path.join(folder, name, 'package.json'), '{ "type": "commonjs" }\n')
  return outputs.flat()
}

async function bundleEntry(entry, folder) {
  const { rolldown } = await import('rolldown')
  const parts = await rolldown({
    input: fileURLToPath(new URL(`../../packages/${entry}.ts`, import.meta.url)),
    platform: 'node',
    logLevel: 'silent',
    external: [QUEUE_PACKAGE],
    // It may be undefined in an application's bundle. The loaders of native modules then use JavaScript, and the
    // embedded broker is looked up by the package's name.
    transform: { define: { 'import.meta.url': '__filename' } },
    plugins: [WITHOUT_REQUIRE]
  })
  const { output } = await parts.write({
    file: path.join(folder, `${entry}.js`),
    format: 'cjs',
    strict: true,
    intro: NODE_CHECK,
    paths: { [QUEUE_PACKAGE]: `${path.posix.relative(path.posix.dirname(entry), QUEUE)}.js` },
    codeSplitting: false,
    // Jest rejects `import()`.
    dynamicImportInCjs: false,
    comments: { jsdoc: false }
  })
  return output
}
