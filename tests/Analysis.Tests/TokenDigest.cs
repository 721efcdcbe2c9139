using System.Security.Cryptography;
using System.Text;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tests;

/// <summary>Condenses everything that an analyzer makes of many texts into one short string.</summary>
internal static class TokenDigest
{
    private static readonly string[] s_pieces =
    [
        " ", " ", " ", " ", " ", " ", "  ", "\r\n", "\t", "\u00A0", "\u3000", ".", ",", "-", "%", "+", "_", "'", "’", "，", "。", "…",
        "The", "of", "running", "Connections", "skies", "don't", "v2.5", "30", "COVID", "a", "T", "x", "Supercalifragilisticexpialidocious",
        "Grüße", "Ergebnisse", "dampf", "schiff", "Café", "cafe\u0301", "œuvre", "İzmir", "kitapları", "taloissa", "evolução", "ﬁn",
        "книгами", "Ёлка", "ΆΝΘΡΩΠΟΣ", "والمعلمون", "كِتَاب", "می\u200Cروم", "שָׁלוֹם", "किताबें", "மரங்கள்", "한국어", "\u1112\u1161\u11AB",
        "中华人民共和国", "北京大学", "数据库", "的", "了", "杭", "研", "龘", "㐀", "𠮷", "野家", "恤", "ＡＢＣ", "①", "㎏", "™", "½",
        "コーヒーを", "ｶﾞ", "東京で", "ภาษาไทย", "น้ำ", "\u0E4D", "\u0E32", "ខ្ញុំ", "😀", "\u00AD", "\u200B", "\u0301", "\uD800", "\uDC00",
    ];

    /// <summary>Words of many scripts, with and without separators, and characters that normalization changes or removes.</summary>
    public static IEnumerable<string> MixedTexts()
    {
        var random = new Random(1);
        return Enumerable.Range(0, 1000).Select(i => string.Concat(random.GetItems(s_pieces, i % 20)));
    }

    public static string Of(TextAnalyzer analyzer, IEnumerable<string> texts)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var text in texts)
        {
            foreach (var token in analyzer.Analyze(text).Concat(analyzer.Phrases?.Words.Analyze(text) ?? []))
            {
                var line = $"{token.Text} {token.Position} {token.PositionLength} {token.Start} {token.Length}\n";
                hash.AppendData(Encoding.UTF8.GetBytes(line));
            }

            hash.AppendData(TokenCounts.Of(analyzer, text).Span);
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset(), 0, 4);
    }
}
