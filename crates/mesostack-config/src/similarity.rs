//! Suggestions for misspelled names.

/// Returns the name that is most similar to `wrong`, or else the only name with `wrong` as one of its words.
pub fn most_similar<'a>(wrong: &str, names: &[&'a str]) -> Option<&'a str> {
    let wrong = wrong.to_lowercase();
    names
        .iter()
        .map(|name| (strsim::jaro_winkler(&wrong, &name.to_lowercase()), *name))
        .filter(|(similarity, _)| *similarity > 0.75)
        .max_by(|(one, _), (other, _)| one.total_cmp(other))
        .map(|(_, name)| name)
        .or_else(|| only_name_with_word(&wrong, names))
}

fn only_name_with_word<'a>(word: &str, names: &[&'a str]) -> Option<&'a str> {
    if word.is_empty() {
        return None;
    }
    let has_word = |name: &&&str| {
        name.to_lowercase().split(|separator: char| !separator.is_alphanumeric()).any(|part| part == word)
    };
    let mut matches = names.iter().filter(has_word);
    let first = matches.next()?;
    if matches.next().is_some() { None } else { Some(*first) }
}

#[cfg(test)]
mod tests {
    use super::most_similar;

    #[test]
    fn a_misspelled_name_is_recognized() {
        assert_eq!(most_similar("mastres", &["masters", "agents"]), Some("masters"));
        assert_eq!(most_similar("T1.Medum", &["t1.small", "t1.medium"]), Some("t1.medium"));
    }

    #[test]
    fn a_word_of_a_single_name_is_recognized() {
        assert_eq!(most_similar("URL", &["api_url", "zone"]), Some("api_url"));
        assert_eq!(most_similar("file", &["ca_file", "private_key", "key_file"]), None);
        assert_eq!(most_similar("", &["a b", "-"]), None);
    }

    #[test]
    fn an_unrelated_name_gets_no_suggestion() {
        assert_eq!(most_similar("colour", &["masters", "agents"]), None);
        assert_eq!(most_similar("anything", &[]), None);
    }
}
