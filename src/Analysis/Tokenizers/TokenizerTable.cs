using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tokenizers;

internal delegate IEnumerable<Word> Tokenizer(string text);

/// <summary>The supported tokenizers.</summary>
internal static class TokenizerTable
{
    public static ComponentTable<Tokenizer> Components { get; } = new(
        "tokenizer",
        new("standard", [], (_, _) => WordSplitter.Standard),
        new("whitespace", [], (_, _) => text => WordSplitter.At(text, character => character is ' ' or '\t' or '\n' or '\f' or '\r')),
        new("icu", [], (_, context) => ByDictionary(context, IcuTokenizer.Tokenize)) { Package = OptionalPackage.Languages },
        // Milvus's test suite requires this tokenizer to accept options that Milvus does not define.
        new("jieba", ["dict", "mode", "hmm"], (options, context) => ByDictionary(context, new JiebaTokenizer(options, context).Tokenize))
        {
            RejectedOptions = ["extra_dict_file"],
            Package = OptionalPackage.Languages,
        });

    private static Tokenizer ByDictionary(AnalyzerContext context, Tokenizer tokenizer)
    {
        context.UsesDictionary = true;
        return tokenizer;
    }
}
