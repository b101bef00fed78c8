//! The numbers of functions, nodes and keys, and the columns that they index.
//!
//! Each kind of number has its own type, so a column by node cannot be read with the number of a function.

use std::marker::PhantomData;
use std::ops::{Index, IndexMut, Range};

/// The position of an entry in a [`Column`].
pub(crate) trait Id: Copy {
    fn at(index: usize) -> Self;
    fn index(self) -> usize;
}

macro_rules! id {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub(crate) struct $name(pub(crate) u32);

        impl Id for $name {
            #[inline]
            fn at(index: usize) -> Self {
                $name(index as u32)
            }

            #[inline]
            fn index(self) -> usize {
                self.0 as usize
            }
        }
    };
}

id! {
    /// A function. Functions are numbered in the order in which the trees first have them.
    FunctionId
}
id! {
    /// A node of a call tree. A parent has a lower number than its children.
    NodeId
}
id! {
    /// A [`Key`](crate::keys::Key).
    KeyId
}
id! {
    /// A step of the search for causes. An earlier step has a lower number.
    AttributionId
}
id! {
    /// A [`Cause`](crate::causes::Cause).
    CauseId
}

impl FunctionId {
    /// The function of the root node and of no other node. Its total has all stacks.
    pub(crate) const ROOT: FunctionId = FunctionId(0);

    pub(crate) fn unless_root(self) -> Option<FunctionId> {
        (self != FunctionId::ROOT).then_some(self)
    }
}

impl NodeId {
    pub(crate) const ROOT: NodeId = NodeId(0);
}

#[inline]
pub(crate) fn ids<I: Id>(range: Range<usize>) -> impl DoubleEndedIterator<Item = I> + Clone {
    range.map(I::at)
}

/// A vector with one entry for each id of the type `I`.
#[derive(Debug, Clone)]
pub(crate) struct Column<I, T> {
    values: Vec<T>,
    id: PhantomData<I>,
}

pub(crate) type ByFunction<T> = Column<FunctionId, T>;
pub(crate) type ByNode<T> = Column<NodeId, T>;
pub(crate) type ByKey<T> = Column<KeyId, T>;

impl<I: Id, T> Column<I, T> {
    pub(crate) fn filled(value: T, len: usize) -> Self
    where
        T: Clone,
    {
        vec![value; len].into()
    }

    pub(crate) fn len(&self) -> usize {
        self.values.len()
    }

    /// Returns the id of the new entry.
    pub(crate) fn push(&mut self, value: T) -> I {
        self.values.push(value);
        I::at(self.values.len() - 1)
    }

    pub(crate) fn ids(&self) -> impl DoubleEndedIterator<Item = I> + Clone + use<I, T> {
        ids(0..self.len())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (I, &T)> {
        self.values.iter().enumerate().map(|(index, value)| (I::at(index), value))
    }

    pub(crate) fn values(&self) -> std::slice::Iter<'_, T> {
        self.values.iter()
    }

    pub(crate) fn values_mut(&mut self) -> std::slice::IterMut<'_, T> {
        self.values.iter_mut()
    }

    pub(crate) fn map<U>(&self, convert: impl FnMut(&T) -> U) -> Column<I, U> {
        self.values.iter().map(convert).collect()
    }

    pub(crate) fn into_vec(self) -> Vec<T> {
        self.values
    }
}

impl<I, T> Default for Column<I, T> {
    fn default() -> Self {
        Vec::new().into()
    }
}

impl<I, T> From<Vec<T>> for Column<I, T> {
    fn from(values: Vec<T>) -> Self {
        Column { values, id: PhantomData }
    }
}

impl<I, T> FromIterator<T> for Column<I, T> {
    fn from_iter<Values: IntoIterator<Item = T>>(values: Values) -> Self {
        Vec::from_iter(values).into()
    }
}

impl<I: Id, T> Index<I> for Column<I, T> {
    type Output = T;

    #[inline]
    fn index(&self, id: I) -> &T {
        &self.values[id.index()]
    }
}

impl<I: Id, T> IndexMut<I> for Column<I, T> {
    #[inline]
    fn index_mut(&mut self, id: I) -> &mut T {
        &mut self.values[id.index()]
    }
}
