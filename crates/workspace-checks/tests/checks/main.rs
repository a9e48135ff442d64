//! Tests that concern several crates. They read the source and name items, and run no code of the product.

#[rustfmt::skip]
mod released_items;
mod source_rules;
