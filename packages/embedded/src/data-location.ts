// Checks that the data directory is not in a place where a build or a deploy deletes it, or a dev tool exposes it.
import fs from 'node:fs'
import path from 'node:path'
import { nodeSystem, placeOf } from '@streambus/base/node'

const GENERATED = /^(node_modules|\.(next|nuxt|output|svelte-kit|vercel|netlify|astro|turbo))$/
/** These are build output only directly in a package. */
const OFTEN_GENERATED = /^(dist|build|out)$/
/** A version, a timestamp or a commit. */
const RELEASE_NAME = /(^|[-_.])(v?\d+(\.\d+)+|release[-_.]v?\d+|\d{4}-?\d\d-?\d\d[\d._T-]*|[0-9a-f]{40})$/
const RELEASES_NAME = /^(releases|deploys|deployments)$/
const VITE_CONFIG = /^(vite|astro|nuxt|svelte)\.config\.[cm]?[jt]s$/
const OVERLAY_FILE_SYSTEM = 0x794c7630

/**
 * Throws instead of creating a directory in such a place. An existing directory only gets a warning, because it may
 * have data already, and so that the developer can overrule a wrong guess.
 */
export function checkLocation(dataDir: string, warn: (message: string) => void): void {
  // A link to a lasting directory is safe from a deploy, but dev tools follow it.
  const realPaths = ancestorsOf(placeOf(dataDir).path)
  const hazard = firstOf(realPaths, replacedAs) ?? servedByVite(dataDir) ?? watchedByPm2(dataDir)
  const remedy = "set dataDir to a directory outside the application, such as '~/my-app-queue'"
  if (hazard !== null && !fs.existsSync(dataDir))
    throw new Error(`dataDir ${dataDir} ${hazard}: ${remedy}. To use this one anyway, create it first`)
  if (hazard !== null) warn(`dataDir ${dataDir} ${hazard}: stop the application, move the directory, and ${remedy}`)
  else if (isInContainerLayer(realPaths))
    warn(`dataDir ${dataDir} is not on a volume, so its jobs and records are lost when the container is replaced`)
}

function replacedAs(directory: string): string | null {
  const parent = path.dirname(directory)
  const name = path.basename(directory)
  if (GENERATED.test(name) || (OFTEN_GENERATED.test(name) && isPackage(parent)))
    return `is in ${directory}, which the next build or installation deletes with all jobs and records`
  const isCurrent = [parent, path.dirname(parent)].some(each => linkTarget(path.join(each, 'current')) === directory)
  const isRelease = isCurrent || RELEASES_NAME.test(path.basename(parent)) || RELEASE_NAME.test(name)
  return isRelease && (isPackage(directory) || fs.existsSync(path.join(directory, 'node_modules')))
    ? `is in the release directory ${directory}, so the next deploy would leave all jobs and records behind`
    : null
}

/** Vite serves every file of its workspace, also those in hidden directories. */
function servedByVite(dataDir: string): string | null {
  if (process.env['NODE_ENV'] === 'production') return null
  const usesVite = (project: string): boolean =>
    /"vite"\s*:/.test(nodeSystem.read(path.join(project, 'package.json')) ?? '') ||
    childrenOf(project).some(file => VITE_CONFIG.test(path.basename(file)))
  const served = firstOf(ancestorsOf(path.dirname(dataDir)), directory =>
    isPackage(directory) && [directory, ...workspaceMembers(directory)].some(usesVite) ? directory : null
  )
  return served && `would be served with its passwords by Vite's dev server, like all of ${served}`
}

function workspaceMembers(root: string): string[] {
  const isWorkspace =
    ['pnpm-workspace.yaml', 'lerna.json'].some(name => fs.existsSync(path.join(root, name))) ||
    nodeSystem.read(path.join(root, 'package.json'))?.includes('"workspaces"') === true
  const children = isWorkspace ? childrenOf(root).filter(child => !GENERATED.test(path.basename(child))) : []
  return [...children, ...children.flatMap(childrenOf)].filter(isPackage)
}

/** pm2 passes its options as variables. By default, it ignores only hidden directories and node_modules. */
function watchedByPm2(dataDir: string): string | null {
  const { watch = 'false', ignore_watch: ignored, pm_cwd: project } = process.env
  if (project === undefined || watch === 'false' || watch === '') return null
  const watched = (watch === 'true' ? ['.'] : watch.split(',')).map(each => path.resolve(project, each))
  if (!ancestorsOf(dataDir).some(each => watched.includes(each))) return null
  const isIgnored = ignored ? ignored.includes(path.basename(dataDir)) : /[\\/]\./.test(dataDir)
  return isIgnored
    ? null
    : 'is watched by pm2 unless its name begins with a dot, so each write would restart the application'
}

function isInContainerLayer(realPaths: readonly string[]): boolean {
  const existing = realPaths.find(each => fs.existsSync(each))
  return process.platform === 'linux' && existing !== undefined && fs.statfsSync(existing).type === OVERLAY_FILE_SYSTEM
}

/** The directory itself comes first. */
function ancestorsOf(directory: string): string[] {
  const parent = path.dirname(directory)
  return parent === directory ? [directory] : [directory, ...ancestorsOf(parent)]
}

function firstOf(directories: readonly string[], find: (directory: string) => string | null): string | null {
  return directories.map(find).find(each => each !== null) ?? null
}

function isPackage(directory: string): boolean {
  return fs.existsSync(path.join(directory, 'package.json'))
}

function childrenOf(directory: string): string[] {
  try {
    return fs.readdirSync(directory).map(name => path.join(directory, name))
  } catch {
    return []
  }
}

function linkTarget(link: string): string | null {
  const { path: target } = placeOf(link)
  return target === link ? null : target
}
