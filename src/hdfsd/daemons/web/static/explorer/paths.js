// Absolute paths of HDFS.

export const namesOf = (path) => path.split("/").filter(Boolean);
export const join = (...parts) => `/${parts.flatMap(namesOf).join("/")}`;
export const parentOf = (path) => join(...namesOf(path).slice(0, -1));
export const nameOf = (path) => namesOf(path).at(-1) ?? "";
export const isWithin = (path, directory) => path === directory || path.startsWith(directory === "/" ? "/" : `${directory}/`);

// Returns the path that a typed text means in a directory, as a shell would.
export function resolved(directory, text) {
  const names = text.startsWith("/") ? [] : namesOf(directory);
  for (const name of namesOf(text)) {
    if (name === "..") names.pop();
    else if (name !== ".") names.push(name);
  }
  return join(...names);
}
