//! Lists of all pages. The first page shows the number of rows; the other pages are requested concurrently.

use std::collections::HashSet;
use std::sync::atomic::Ordering;

use futures::future::{join, try_join_all};
use serde_json::Value;

use super::call_limiter::Priority;
use super::sender::{CallOptions, CallSender};
use crate::command::Effect;
use crate::envelope::{self, Page};
use crate::error::Error;
use crate::parameters::Parameters;

/// Default maximum page size of a server (`default.page.size`).
pub(crate) const DEFAULT_PAGE_SIZE: u32 = 500;

/// Maximum number of times that an inconsistent list is read. The last reading is returned.
const MAX_READS: usize = 3;

/// Mode of a page request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ListMode {
    /// A usual call, with retries.
    Call(Priority),
    /// A poll: sent once.
    Poll,
}

impl CallSender {
    /// Lists all rows, and returns them with the name of the list. The pages for `expected_rows` are requested at once.
    pub(crate) async fn list(
        &self,
        command: &str,
        parameters: &Parameters,
        mode: ListMode,
        expected_rows: usize,
    ) -> Result<(String, Vec<Value>), Error> {
        let mut list = self.read_pages(command, parameters, mode, expected_rows).await?;
        for _ in 1..MAX_READS {
            if list.is_complete() {
                break;
            }
            list = self.read_pages(command, parameters, mode, expected_rows).await?;
        }
        Ok((list.name, list.rows))
    }

    /// Reads all pages once.
    async fn read_pages(
        &self,
        command: &str,
        parameters: &Parameters,
        mode: ListMode,
        expected_rows: usize,
    ) -> Result<PagesRead, Error> {
        let assumed_size = u64::from(self.page_size.load(Ordering::Relaxed));
        let early = (2..=(expected_rows as u64).div_ceil(assumed_size.max(1)))
            .map(|number| self.page(command, parameters, mode, number, assumed_size));
        let (first, early) = join(self.first_page(command, parameters, mode), try_join_all(early)).await;
        let (size, first) = first?;
        // Pages are requested again when they failed or had a size that the server does not accept.
        let early = early.ok().filter(|_| size == assumed_size).unwrap_or_default();
        let name = first.name;
        let mut count = first.count;
        let requested = 1 + early.len() as u64;
        let pages = page_count(count, first.rows.len(), size).max(requested);
        let further =
            (requested + 1..=pages).map(|number| self.page(command, parameters, mode, number, size));
        let mut last_is_full = first.rows.len() as u64 >= size;
        let mut rows = first.rows;
        for page in early.into_iter().chain(try_join_all(further).await?) {
            last_is_full = page.rows.len() as u64 >= size;
            count = count.max(page.count);
            rows.extend(page.rows);
        }
        // More rows may have been added, or the server returned no count.
        let mut number = pages;
        while last_is_full && count.is_none_or(|count| (rows.len() as u64) < count) {
            number += 1;
            let page = self.page(command, parameters, mode, number, size).await?;
            last_is_full = page.rows.len() as u64 >= size && !rows.ends_with(&page.rows);
            count = count.max(page.count);
            rows.extend(page.rows);
        }
        if number > 1 {
            remove_duplicates(&mut rows);
        }
        Ok(PagesRead { name, rows, count, pages: number })
    }

    /// Reads the first page, with a smaller page size when the server's maximum is smaller.
    async fn first_page(
        &self,
        command: &str,
        parameters: &Parameters,
        mode: ListMode,
    ) -> Result<(u64, Page), Error> {
        let size = self.page_size.load(Ordering::Relaxed);
        match self.page(command, parameters, mode, 1, size.into()).await {
            Err(error) => match max_page_size(&error) {
                Some(smaller) if smaller < size => {
                    self.page_size.store(smaller, Ordering::Relaxed);
                    Ok((smaller.into(), self.page(command, parameters, mode, 1, smaller.into()).await?))
                }
                _ => Err(error),
            },
            Ok(page) => Ok((size.into(), page)),
        }
    }

    /// Reads the page `number`, from 1, with at most `size` rows.
    pub(crate) async fn page(
        &self,
        command: &str,
        parameters: &Parameters,
        mode: ListMode,
        number: u64,
        size: u64,
    ) -> Result<Page, Error> {
        let parameters = parameters.clone().with("page", number).with("pagesize", size);
        let content = match mode {
            ListMode::Call(priority) => {
                let options = CallOptions { priority, ..CallOptions::default() };
                self.send(command, Effect::Read, &parameters, options).await?
            }
            ListMode::Poll => self.poll(command, &parameters).await?,
        };
        envelope::page(command, content)
    }
}

/// All pages of a list, read once.
struct PagesRead {
    name: String,
    rows: Vec<Value>,
    /// Highest number of rows that any page reported.
    count: Option<u64>,
    pages: u64,
}

impl PagesRead {
    /// Returns true when no row can be missing. A deletion between two pages moves rows to a page that was already read.
    /// Then there are fewer rows than the first page reported. A single page is always consistent.
    fn is_complete(&self) -> bool {
        self.pages == 1 || self.count.is_none_or(|count| self.rows.len() as u64 >= count)
    }
}

/// Returns the number of pages for `count` rows, after the first page was read.
fn page_count(count: Option<u64>, first_page_rows: usize, size: u64) -> u64 {
    match count {
        // A page that is not full is the last one, whatever the count is.
        Some(count) if first_page_rows as u64 >= size => count.div_ceil(size).max(1),
        _ => 1,
    }
}

/// Reads the maximum page size from the server's refusal of a larger page.
fn max_page_size(error: &Error) -> Option<u32> {
    let (_, number) =
        error.text().filter(|_| error.code() == Some(431))?.split_once("max allowed page size value:")?;
    number.trim().trim_end_matches('.').parse().ok().filter(|size| *size > 0)
}

/// Removes duplicates and keeps the first of them. A template has one row for each zone.
fn remove_duplicates(rows: &mut Vec<Value>) {
    let mut seen = HashSet::new();
    rows.retain(|row| match (row.get("id"), row.get("zoneid")) {
        (Some(Value::String(id)), zone) => {
            seen.insert((id.clone(), zone.and_then(Value::as_str).map(str::to_owned)))
        }
        _ => true,
    });
}
