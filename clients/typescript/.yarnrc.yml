# For installing from a Git URL with Yarn. The compiler is a native program, which needs the types in node_modules.
nodeLinker: node-modules
