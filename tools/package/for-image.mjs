// Makes dist/ for the Docker image: the broker, its command line and the console, and nothing for tests or compilers.
import { bundleConsole, DIST, STARTS, writeLicences } from './build.mjs'
import { bundle } from './bundle.mjs'

const starts = [...STARTS.filter(file => !/^(testkit|embedded)\//.test(file)), 'cli/src/container.ts']
writeLicences([...(await bundle(starts, DIST)), ...(await bundleConsole())])
