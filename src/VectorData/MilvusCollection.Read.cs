using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.VectorData;
using MiniMilvus.VectorData.Filters;
using MiniMilvus.VectorData.Operations;

namespace MiniMilvus.VectorData;

/// <content>Reads by key and by filter.</content>
public partial class MilvusCollection<TKey, TRecord>
{
    /// <inheritdoc />
    public override async Task<TRecord?> GetAsync(
        TKey key, RecordRetrievalOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        await foreach (var record in GetAsync([key], options, cancellationToken).ConfigureAwait(false))
        {
            return record;
        }

        return null;
    }

    /// <summary>Returns the records that exist, in the order of their keys in <paramref name="keys"/>.</summary>
    public override IAsyncEnumerable<TRecord> GetAsync(
        IEnumerable<TKey> keys, RecordRetrievalOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadByKeysAsync(EncodeKeys(keys), FilterTemplate.All, options?.IncludeVectors ?? false, cancellationToken);

    /// <inheritdoc />
    public override async IAsyncEnumerable<TRecord> GetAsync(
        Expression<Func<TRecord, bool>> filter, int top, FilteredRecordRetrievalOptions<TRecord>? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(filter);
        ArgumentOutOfRangeException.ThrowIfLessThan(top, 1);
        options ??= new();
        var fields = _mapper.OutputFields(options.IncludeVectors);
        var order = options.OrderBy?.Invoke(new()).Values
            .Select(o => (OperandBinder.SortField(o.PropertySelector, _mapper), o.Ascending)).ToList();
        if (FilterTranslator.Translate(filter, _mapper) is not { } template)
        {
            yield break;
        }

        var count = int.CreateSaturating((long)options.Skip + top);
        var level = _options.ConsistencyLevel;
        if (order is null or [])
        {
            var read = 0;
            await foreach (var page in _remote.QueryAsync(template, fields, count, level, cancellationToken).ConfigureAwait(false))
            {
                foreach (var record in _mapper.Read<TRecord>(page, options.IncludeVectors).Where(_ => read++ >= options.Skip))
                {
                    yield return record;
                }
            }

            yield break;
        }

        // Milvus 2.6 cannot sort. Only the sort columns of all matching rows are transferred.
        var sort = new TopKeys(_mapper.Key, order, count);
        await foreach (var page in _remote.QueryAsync(template, sort.Fields, null, level, cancellationToken).ConfigureAwait(false))
        {
            sort.Add(page);
        }

        var records = ReadByKeysAsync(sort.Sorted().Skip(options.Skip), template, options.IncludeVectors, cancellationToken);
        await foreach (var record in records.ConfigureAwait(false))
        {
            yield return record;
        }
    }

    private async IAsyncEnumerable<TRecord> ReadByKeysAsync(
        IEnumerable<object> keys, FilterTemplate filter, bool includeVectors, [EnumeratorCancellation] CancellationToken ct)
    {
        var fields = _mapper.OutputFields(includeVectors);
        foreach (var wanted in keys.Chunk(RemoteCollection.PageRows))
        {
            var found = new Dictionary<object, TRecord>();
            var pages = _remote.QueryAsync(
                filter.WithKeys(_mapper.Key, wanted), fields, RemoteCollection.PageRows, _options.ConsistencyLevel, ct);
            await foreach (var page in pages.ConfigureAwait(false))
            {
                foreach (var (key, record) in _mapper.Key.ReadStored(page).Zip(_mapper.Read<TRecord>(page, includeVectors)))
                {
                    found.TryAdd(key!, record);
                }
            }

            foreach (var record in wanted.Select(found.GetValueOrDefault).OfType<TRecord>())
            {
                yield return record;
            }
        }
    }
}
