using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tests;

/// <summary>
/// Pins the tokens, positions, offsets and hashes of every analyzer version on mixed text. Stored rows depend on them, so a difference
/// here requires a new version.
/// </summary>
public sealed class RecordedTokenTests
{
    /// <param name="digests">One for each version that has this analyzer, up to version 4. Version 5 has the tokens of version 4.</param>
    [Theory]
    [InlineData("{}", "bcd11607 c3efa5c5 34ecd51d e0ac474e")]
    [InlineData("{'type':'standard','stop_words':['of']}", "7828096b 3cada30c 001ef838 001ef838")]
    [InlineData("{'type':'english'}", "5958b5b0 0a30bcc1 610106db 610106db")]
    [InlineData("{'tokenizer':'whitespace','filter':['lowercase',{'type':'stemmer','language':'english'}]}",
        "39fc87fd 013b1fdb 79aa4334 79aa4334")]
    [InlineData("{'type':'chinese'}", "a43e0e15 fc254fd6 fc254fd6")]
    [InlineData("{'tokenizer':'jieba','filter':['lowercase','removepunct']}", "89236e62 8ddcc910 8ddcc910")]
    [InlineData("{'tokenizer':{'type':'jieba','mode':'exact','hmm':false}}", "bd1efbf7 f04e3314 f04e3314")]
    [InlineData("{'tokenizer':{'type':'jieba','dict':['_default_','𠮷野家','Grüße的','杭研']}}", "9ad502a3 add3ecba add3ecba")]
    [InlineData("{'tokenizer':'icu'}", "a9120b30 3721972b 3721972b")]
    [InlineData("{'tokenizer':'icu','filter':['lowercase','asciifolding','removepunct']}", "3c3cb780 ccbdffcd ccbdffcd")]
    [InlineData("{'filter':[{'type':'decompounder','word_list':['dampf','schiff','a']},'stop']}", "5ba9b7c1 948c3627 a772f089")]
    [InlineData("{'filter':[{'type':'length','max':9},{'type':'stemmer','language':'turkish'}]}", "31817c55 92c958f1 1ec24e0d")]
    [Trait("Speed", "Slow")]
    public void Output_is_as_recorded(string parameters, string digests)
    {
        var expected = digests.Split(' ');
        var analyzers = Enumerable.Range(AnalyzerVersions.Fourth + 1 - expected.Length, expected.Length)
            .Select(version => FieldAnalyzers.DefaultOf(Fields.Text(parameters, version: version)));

        Assert.Equal(expected, analyzers.Select(analyzer => TokenDigest.Of(analyzer, TokenDigest.MixedTexts())));
        var fifth = FieldAnalyzers.DefaultOf(Fields.Text(parameters, version: AnalyzerVersions.Fifth));
        Assert.Equal(expected[^1], TokenDigest.Of(fifth, TokenDigest.MixedTexts()));
    }
}
