using MiniMilvus.Core.Errors;
using MiniMilvus.Maintenance.Doctor;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>
/// Plans <c>repair space</c>. A drop must be recorded before it frees anything, which a full bucket prevents. This deletes a collection's
/// files first. It changes no record, so the server may be running.
/// </summary>
internal static class SpaceRepair
{
    /// <param name="name">A collection, with its database unless that is the default. Null lists all.</param>
    public static async Task<List<RepairStep>> PlanAsync(RepairSource source, string? name, CancellationToken ct)
    {
        var (catalog, steps) = (CatalogSnapshot.Of(source.Metadata), new List<RepairStep>());
        var shared = SharedFiles.Of(catalog);
        foreach (var collection in catalog.Collections.Values.Where(c => name is null || ShardStatus.NameOf(c) == name).OrderBy(c => c.Id))
        {
            var files = (await source.Objects.ListFilesAsync(collection.Id, ct)).FindAll(file => !shared.Contains(file.Key));
            var text = $"'{ShardStatus.NameOf(collection)}' has {HealthReportText.Bytes(files.Sum(f => f.Bytes))} in files of its own";
            steps.Add(name is null ? new(Consent.None, text)
                : new(Consent.DataLoss, $"{text}. Deleting them DESTROYS the collection; drop it as soon as the server accepts writes")
                {
                    Objects = files.ConvertAll(file => (file.Key, default(byte[]))),
                });
        }

        return name is null || steps.Count > 0
            ? steps
            : throw MiniMilvusException.Invalid($"there is no collection '{name}'; `minimilvus repair space` lists them");
    }
}
