//! Stores the lookup tables of native code in the bucket, and looks addresses up in them.
