//! The configuration and the assets with which a function is opened.

use std::ops::Deref;

use crate::call::Now;
use crate::function::{Function, Live, Opening, Options, Param, Role};
use crate::json::{self, Object};

/// The function's configuration, in a struct with `#[derive(Default, weir::Json)]`. Missing fields take their
/// defaults, and unknown fields are rejected.
pub struct Config<T>(T);

impl<T> Deref for Config<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: 'static> Live for Config<T> {}

impl<T: Object + Default + 'static> Config<T> {
    fn make(o: &Opening<'_>, _: usize) -> Result<Box<dyn Live>, String> {
        let mut v = T::default();
        json::fill(&mut v, o.config, true)
            .map_err(|why| format!("invalid configuration for {}: {why}", o.function.name))?;
        Ok(Box::new(Self(v)))
    }
}

impl<T: Object + Default + 'static> Param for Config<T> {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, _: &Options) -> usize {
        f.part::<Self>(Role::Other, "configuration", 0, Self::make)
    }

    fn lend(live: &mut Self, _: Now) -> &mut Self {
        live
    }
}

/// A file that was pushed with the module, decoded once. Add it with `weir module push FILE.wasm --asset NAME=FILE`,
/// or put it in the `assets` directory next to the module. The parameter's name selects the file, unless you set
/// `#[weir(name = "model.bin")]`.
pub struct Asset<T>(T);

/// A type that can be decoded from an asset.
pub trait FromAsset: Sized + 'static {
    /// Decodes the file. If it returns an error, the function fails to open.
    fn from_asset(bytes: &[u8]) -> crate::Result<Self>;
}

impl FromAsset for Vec<u8> {
    fn from_asset(bytes: &[u8]) -> crate::Result<Self> {
        Ok(bytes.to_vec())
    }
}

impl FromAsset for String {
    fn from_asset(bytes: &[u8]) -> crate::Result<Self> {
        Ok(std::str::from_utf8(bytes)?.to_owned())
    }
}

impl<T> Deref for Asset<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: 'static> Live for Asset<T> {}

impl<T: FromAsset> Asset<T> {
    fn make(o: &Opening<'_>, number: usize) -> Result<Box<dyn Live>, String> {
        let name = o.function.assets[number];
        let bytes = (o.asset)(name).ok_or_else(|| {
            format!(
                "function {} requires the asset {name}: add it to the assets directory next to the module",
                o.function.name
            )
        })?;
        T::from_asset(bytes).map(|v| Box::new(Self(v)) as Box<dyn Live>).map_err(|why| format!("asset {name}: {why:?}"))
    }
}

impl<T: FromAsset> Param for Asset<T> {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
        let known = f.assets.iter().position(|a| *a == options.name);
        let number = known.unwrap_or_else(|| {
            f.assets.push(options.name);
            f.assets.len() - 1
        });
        f.part::<Self>(Role::Other, options.name, number, Self::make)
    }

    fn lend(live: &mut Self, _: Now) -> &mut Self {
        live
    }
}
