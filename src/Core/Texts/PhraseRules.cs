namespace MiniMilvus.Core.Texts;

/// <summary>
/// Phrase matching for a tokenizer that finds words by dictionary. It can split a phrase differently on its own than within a text:
/// 人民共和国 is two words, but 中华人民共和国 is one. Such a phrase therefore also matches where it occurs literally.
/// </summary>
/// <param name="Words">The analyzer, with the positions that phrases compare.</param>
/// <param name="CharacterTerms">An index term for each character that is split by dictionary. These select the candidate rows.</param>
/// <param name="Literal">The form in which a phrase is a substring of the texts that contain it.</param>
public sealed record PhraseRules(TextAnalyzer Words, Func<string, IEnumerable<string>> CharacterTerms, Func<string, string> Literal);
