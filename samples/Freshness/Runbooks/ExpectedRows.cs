using System.Numerics.Tensors;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>The rows that a server must hold. A search may miss a row legitimately, so only an audit can prove a loss.</summary>
internal sealed class ExpectedRows(int keys, VectorSet data)
{
    private const int PageKeys = 1000;
    private readonly int?[] _rows = new int?[keys];
    private readonly int[] _versions = new int[keys];

    public int Count => _rows.Count(row => row is not null);

    public bool Contains(int key) => _rows[key] is not null;

    public void Apply(Write write)
    {
        for (var key = write.Start; key < write.End; key++)
        {
            _rows[key] = write.FirstRow + (key - write.Start);
            _versions[key] += write.FirstRow is null ? 0 : 1;
        }
    }

    /// <summary>Looks up every key, and the vector of every replaced row. No write may be in progress.</summary>
    /// <returns>A description of the differences, or null.</returns>
    public async Task<string?> AuditAsync(Target target, CancellationToken ct)
    {
        var (wrong, present) = (new List<(string Kind, int Key)>(), 0);
        foreach (var page in Enumerable.Range(0, keys).Chunk(PageKeys))
        {
            var found = await target.ReadAsync(page, withVectors: Array.Exists(page, key => _versions[key] > 1), ct);
            present += found.Count;
            foreach (var key in page)
            {
                var kind = (_rows[key], found.GetValueOrDefault(key)) switch
                {
                    (not null, null) => "lost",
                    (null, not null) => "resurrected",
                    ({ } row, { Length: > 0 } vector) when
                        TensorPrimitives.Distance(vector, data[row]) > target.VectorError * TensorPrimitives.Norm(vector) => "stale",
                    _ => null,
                };
                if (kind is not null)
                {
                    wrong.Add((kind, key));
                }
            }
        }

        var findings = wrong.GroupBy(w => w.Kind).Select(g => $"{g.Key} rows: {g.Count():N0}, the first with key {g.First().Key}").ToList();
        if (await target.CountAsync(ct) is var count && count != present)
        {
            findings.Add($"the server counts {count:N0} rows for {present:N0} keys");
        }

        return findings.Count == 0 ? null : string.Join("; ", findings);
    }
}
