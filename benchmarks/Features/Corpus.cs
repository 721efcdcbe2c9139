using System.Text.RegularExpressions;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>A long sequence of words from which texts are cut. A word is known by its rank: 0 is the most frequent.</summary>
internal sealed partial class Corpus
{
    private const int VocabularyMin = 1_000;

    private static readonly string[] s_chinese =
        ("我们 数据 系统 可以 问题 发展 技术 研究 公司 市场 时间 工作 信息 服务 管理 用户 经济 学习 模型 文件 搜索 结果 方法 需要 "
        + "通过 已经 因为 所以 如果 但是 提供 使用 产品 网络 安全 的 了 是 在 和 一个 人工智能 计算机 ， 。").Split(' ');

    private readonly int[] _ranks;

    private Corpus(string[] words)
    {
        Vocabulary = [.. words.CountBy(word => word).OrderByDescending(count => count.Value).Select(count => count.Key)];
        var rankOf = Vocabulary.Index().ToDictionary(word => word.Item, word => word.Index);
        _ranks = Array.ConvertAll(words, word => rankOf[word]);
    }

    public string[] Vocabulary { get; }

    public int RareWord => Math.Min(3_000, Vocabulary.Length / 2);

    [GeneratedRegex(@"\p{L}{1,30}")]
    private static partial Regex Word { get; }

    /// <summary>Keeps only the words, in lower case, so that the checks need no analyzer.</summary>
    public static Corpus Read(string file)
    {
        var corpus = new Corpus([.. Word.Matches(File.ReadAllText(file).ToLowerInvariant()).Select(match => match.Value)]);
        return corpus.Vocabulary.Length >= VocabularyMin
            ? corpus
            : throw new ArgumentException($"{file}: expected at least {VocabularyMin} different words, found {corpus.Vocabulary.Length}");
    }

    /// <summary>Pronounceable words with Zipf frequencies. Frequent words are short.</summary>
    public static Corpus Generate(int seed)
    {
        var random = new Random(seed);
        var vocabulary = Enumerable.Range(0, 40_000).Select(rank => NewWord(syllables: Math.Min(4, 1 + (int)Math.Log10(rank + 5))))
            .Distinct().ToArray();
        return new Corpus([.. Enumerable.Range(0, 1_000_000).Select(_ => vocabulary[Zipf(random, vocabulary.Length)])]);

        string NewWord(int syllables) =>
            string.Concat(Enumerable.Range(0, syllables).Select(_ => $"{"bcdfghklmnprstvw"[random.Next(16)]}{"aeiou"[random.Next(5)]}"));
    }

    public static int Zipf(Random random, int count) => (int)Math.Pow(count + 1, random.NextDouble()) - 1;

    public static string InChinese(ReadOnlyMemory<int> words) =>
        string.Concat(words.ToArray().Select(word => s_chinese[word % s_chinese.Length]));

    public ReadOnlyMemory<int> Cut(Random random, int words) => _ranks.AsMemory(random.Next(_ranks.Length - words), words);

    public string Spell(params int[] words) => string.Join(' ', words.Select(word => Vocabulary[word]));
}
