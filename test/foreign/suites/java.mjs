/** Installs the Apache Kafka Java libraries with Maven and compiles the test programs in ../java. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

const QUIET = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error';
const SOURCES = join(import.meta.dirname, '../java');

/** Downloads the Apache Kafka libraries, and returns the directory that contains the jars. */
export function installJars(folder) {
  const lib = join(folder, 'lib');
  const pom = join(SOURCES, 'pom.xml');
  execFileSync('mvn', ['-q', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${lib}`]);
  return lib;
}

/**
 * @returns {(name: string, ...args: string[]) => string[]} A function that returns the `java` arguments for running
 * the class `name`.
 */
export function installJava(folder) {
  const lib = installJars(folder);
  const classes = join(folder, 'classes');
  const sources = ['WordCount', 'FileSource', 'FileSink', 'GroupMember'].map((name) =>
    join(SOURCES, `${name}.java`),
  );
  execFileSync('javac', ['-cp', join(lib, '*'), '-d', classes, ...sources]);
  return (name, ...args) => ['-cp', `${join(lib, '*')}:${classes}`, QUIET, name, ...args];
}
