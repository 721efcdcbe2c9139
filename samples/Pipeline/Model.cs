using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.AI;

namespace MiniMilvus.Pipeline;

/// <summary>An embedding model. To use your own, add it to <see cref="All"/>.</summary>
internal sealed record Model(string Name, int Dimensions, Func<string, Task<ReadOnlyMemory<float>>> EmbedAsync)
{
    private const int HashBuckets = 256;
    private static readonly Lazy<MiniLm> s_miniLm = new(() => new MiniLm());

    public static List<Model> All { get; } =
    [
        new("minilm", MiniLm.Dimensions, text => s_miniLm.Value.GenerateVectorAsync(text)),
        new("hashing", HashBuckets, text => Task.FromResult(CountWords(text))),
    ];

    public static Model Named(string name) => All.Find(model => model.Name == name)
        ?? throw new InvalidOperationException($"expected the model {string.Join(" or ", All.Select(m => m.Name))}, found '{name}'");

    /// <summary>Feature hashing takes microseconds, but matches only equal words.</summary>
    private static ReadOnlyMemory<float> CountWords(string text)
    {
        var counts = new float[HashBuckets];
        foreach (Match word in Regex.Matches(text.ToLowerInvariant(), @"\w+|\S"))
        {
            counts[SHA256.HashData(Encoding.UTF8.GetBytes(word.Value))[0]]++;
        }

        return counts;
    }
}
