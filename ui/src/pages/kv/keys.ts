/** The part of a key up to and including its last slash. */
export const folderOf = (key: string) => key.slice(0, key.lastIndexOf('/') + 1);
