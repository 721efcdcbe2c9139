using NetTopologySuite.Geometries;
using NetTopologySuite.Index.Chain;
using NetTopologySuite.Index.Strtree;
using NetTopologySuite.Operation.RelateNG;

namespace MiniMilvus.Index.Spatial;

/// <summary>
/// Evaluates spatial relations between one shape and many others. Supports cancellation and enforces the limits of
/// <see cref="ShapeComplexity"/>. Not thread-safe.
/// </summary>
internal sealed class PreparedShape(Geometry shape, CancellationToken ct)
{
    private readonly RelateNG _relate = RelateNG.Prepare(shape);
    private readonly int _vertices = shape.NumPoints;
    private STRtree<MonotoneChain>? _chains;

    public bool Evaluate(Geometry other, TopologyPredicate predicate)
    {
        bool isChecked = _vertices + other.NumPoints <= ShapeComplexity.UncheckedVerticesMax;

        // For a geometry collection with polygons, check complexity up front. Even locating a point in such a collection makes RelateNG
        // sort the edges around that point, which can be slow.
        if (IsAreaCollection(shape) || IsAreaCollection(other)) CheckOnce();
        return _relate.Evaluate(other, new GuardedPredicate(predicate, CheckOnce, ct));

        void CheckOnce()
        {
            if (!isChecked) CheckComplexity(other);
            isChecked = true;
        }
    }

    private static bool IsAreaCollection(Geometry geometry) =>
        geometry is { OgcGeometryType: OgcGeometryType.GeometryCollection, Dimension: Dimension.Surface };

    private void CheckComplexity(Geometry other)
    {
        if (_chains is null)
        {
            _chains = new STRtree<MonotoneChain>();
            foreach (MonotoneChain chain in ShapeComplexity.ChainsOf(shape)) _chains.Insert(chain.Envelope, chain);
        }

        Envelope common = shape.EnvelopeInternal.Intersection(other.EnvelopeInternal);
        new ShapeComplexity(ct).Check(
            [.. _chains.Query(common), .. ShapeComplexity.ChainsOf(other).Where(chain => common.Intersects(chain.Envelope))]);
    }

    /// <summary>
    /// Adds cancellation and the complexity check to RelateNG, NetTopologySuite's evaluator of spatial relations. Cancellation is checked
    /// in <see cref="IsKnown"/>, which RelateNG reads after every step. Complexity is checked in <see cref="RequireSelfNoding"/>, which
    /// RelateNG calls just before it intersects edges. That check is therefore skipped for relations that bounding boxes or vertices alone
    /// can decide.
    /// </summary>
    private sealed class GuardedPredicate(TopologyPredicate inner, Action checkEdges, CancellationToken ct) : TopologyPredicate(inner.Name)
    {
        public override bool IsKnown
        {
            get
            {
                ct.ThrowIfCancellationRequested();
                return inner.IsKnown;
            }
        }

        public override bool Value => inner.Value;

        public override bool RequireSelfNoding()
        {
            if (!inner.RequireSelfNoding()) return false; // No check needed: st_intersects stops at the first intersection.
            checkEdges();
            return true;
        }

        public override bool RequireInteraction() => inner.RequireInteraction();

        public override bool RequireCovers(bool isSourceA) => inner.RequireCovers(isSourceA);

        public override bool RequireExteriorCheck(bool isSourceA) => inner.RequireExteriorCheck(isSourceA);

        public override void Init(Dimension dimA, Dimension dimB) => inner.Init(dimA, dimB);

        public override void Init(Envelope envA, Envelope envB) => inner.Init(envA, envB);

        public override void UpdateDimension(Location locA, Location locB, Dimension dimension) =>
            inner.UpdateDimension(locA, locB, dimension);

        public override void Finish() => inner.Finish();
    }
}
